/** Makes mdBook's theme usable with a keyboard and a screen reader. */

const toggle = document.getElementById("mdbook-sidebar-toggle");
if (toggle) {
  // The theme's toggle is a label, which takes no focus and no ARIA state.
  toggle.setAttribute("role", "button");
  toggle.tabIndex = 0;
  toggle.addEventListener("keydown", (event) => {
    if (event.key === "Enter" || event.key === " ") {
      event.preventDefault();
      toggle.click();
    }
  });
}

document.getElementById("mdbook-searchbar")?.setAttribute("aria-label", "Search");

/** Lets the keyboard scroll each listing or table that is too wide. */
const widths = new ResizeObserver((entries) => {
  for (const { target } of entries) {
    if (target.scrollWidth > target.clientWidth) {
      target.setAttribute("tabindex", "0");
    } else {
      target.removeAttribute("tabindex");
    }
  }
});
for (const box of document.querySelectorAll("pre code, .table-wrapper")) {
  widths.observe(box);
}
