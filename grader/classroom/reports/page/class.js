// class.js - sorts a table by a heading, and filters its rows by a search box.
"use strict";
const collator = new Intl.Collator(undefined, {numeric: true});
const fold = text =>
  text.normalize("NFKD").replace(/\p{M}/gu, "").toLowerCase();

function sortBy(table, head) {
  const isNumber = head.classList.contains("n");
  const before = head.getAttribute("aria-sort");
  const down = before ? before === "ascending" : isNumber;
  for (const one of head.parentNode.cells) one.removeAttribute("aria-sort");
  head.setAttribute("aria-sort", down ? "descending" : "ascending");
  const rows = [...table.tBodies[0].rows].map(
    row => [row.cells[head.cellIndex].textContent.trim(), row]);
  rows.sort(([x], [y]) => {
    if (x === "" || y === "") return (x === "") - (y === "");  // empty: last
    const order = isNumber ? parseFloat(x) - parseFloat(y)
      : collator.compare(x, y);
    return down ? -order : order;
  });
  table.tBodies[0].replaceChildren(...rows.map(([, row]) => row));
}

for (const table of document.querySelectorAll("table.sorts")) {
  for (const head of table.tHead.rows[0].cells) {
    const button = document.createElement("button");
    button.append(...head.childNodes);
    head.append(button);
    head.addEventListener("click", () => sortBy(table, head));
  }
}

// The keyboard can scroll a long list or table once it has the focus.
for (const box of document.querySelectorAll(".wide, .look")) {
  box.tabIndex = 0;
  box.ariaLabel = box.closest("section").querySelector("h2").textContent;
  if (box.matches(".wide")) box.role = "group";
}

for (const input of document.querySelectorAll("input[type=search]")) {
  const section = input.closest("section");
  const rows = [...section.querySelector("tbody").rows].map(row => [
    fold([...row.querySelectorAll("[data-find]")]
      .map(one => one.dataset.find).join(" ")), row]);
  const filter = () => {
    const words = fold(input.value).split(/[\s,]+/);
    let count = 0;
    for (const [text, row] of rows) {
      row.hidden = !words.every(word => text.includes(word));
      count += !row.hidden;
    }
    section.querySelector("output").textContent =
      `${count} of ${rows.length} shown`;
  };
  input.addEventListener("input", filter);
  filter();
}
