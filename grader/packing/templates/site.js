/** Makes mdBook's theme usable with a keyboard and a screen reader. */

import { hasShortcuts, shortcutSwitch } from "../../conclave/reports/page/access.js";

// The theme's shortcuts open the search and the help, and turn the pages.
document.querySelector("main")?.after(shortcutSwitch);
window.addEventListener("keydown", (event) => {
  const isShortcut = ["s", "S", "/", "?", "ArrowLeft", "ArrowRight"].includes(event.key);
  const scrolls = event.key.startsWith("Arrow")
    && /** @type {Element} */ (event.target).matches("pre code, .table-wrapper");
  if (scrolls || isShortcut && !hasShortcuts()) event.stopPropagation();
}, true);

/** The theme's toggles are labels and anchors, which the keyboard cannot press.
 * @param {HTMLElement} toggle */
function makeButton(toggle) {
  toggle.setAttribute("role", "button");
  toggle.tabIndex = 0;
  toggle.addEventListener("keydown", (event) => {
    if (event.key === "Enter" || event.key === " ") {
      event.preventDefault();
      toggle.click();
    }
  });
}

const sidebarToggle = document.getElementById("mdbook-sidebar-toggle");
if (sidebarToggle) makeButton(sidebarToggle);

// The theme adds the folds of the page's own headings while it loads.
window.addEventListener("load", () => {
  for (const fold of document.querySelectorAll("a")) {
    const item = fold.closest("li");
    if (!item || !fold.matches(".chapter-fold-toggle")) continue;
    const update = () => fold.setAttribute("aria-expanded", String(item.matches(".expanded")));
    new MutationObserver(update).observe(item, { attributeFilter: ["class"] });
    update();
    fold.ariaLabel = `Contents of ${fold.previousElementSibling?.textContent}`;
    makeButton(fold);
  }
});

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
