/*
 * access.js - what the demo, the playground, the tests' pages and the website share
 * for users without sight or a mouse. access.css has the styles.
 */

/* ---- Settings ------------------------------------------------------------ */

/** A checkbox whose state the browser remembers, where it permits that.
 * @param {string} name @param {string} text @param {boolean} isOnByDefault */
function setting(name, text, isOnByDefault) {
  const box = Object.assign(document.createElement("input"), { type: "checkbox", name });
  const label = Object.assign(document.createElement("label"), { className: "setting" });
  const key = `conclave-${name}`;
  label.append(box, ` ${text}`);
  box.checked = isOnByDefault;
  try {
    box.checked = (localStorage.getItem(key) ?? String(isOnByDefault)) === "true";
    box.addEventListener("change", () => localStorage.setItem(key, String(box.checked)));
  } catch {
    // Storage is blocked, so the setting lasts until the page is closed.
  }
  return { label, box };
}

const shortcuts = setting("shortcuts", "Single-key shortcuts", true);

export const shortcutSwitch = shortcuts.label;

/** If they are off, only the keys of the focused control may act. */
export const hasShortcuts = () => shortcuts.box.checked;

/** The style sheets read these two checkboxes. */
export const textSwitch = setting("as-text", "Show the picture as text", false).label;
export const fitSwitch = setting("fit", "Whole picture", false).label;
fitSwitch.id = "fit";

/* ---- Announcements ------------------------------------------------------- */

/** A screen reader repeats a live region whenever its text is replaced, even by the
 * same text.
 * @param {Element} element @param {string} text */
export function setText(element, text) {
  if (element.textContent !== text) element.textContent = text;
}

/** Like replaceChildren(), but a child stays in place if its markup is unchanged.
 * @param {Element} parent @param {Element[]} wanted */
export function setChildren(parent, wanted) {
  const markups = wanted.map((child) => child.outerHTML);
  for (const child of [...parent.children]) {
    if (!markups.includes(child.outerHTML)) child.remove();
  }
  for (const [index, child] of wanted.entries()) {
    const present = parent.children.item(index);
    if (present?.outerHTML !== markups[index]) parent.insertBefore(child, present);
  }
  for (const extra of [...parent.children].slice(wanted.length)) extra.remove();
}

/* ---- Focus --------------------------------------------------------------- */

/** Unlike the attribute `disabled`, this lets a button keep the focus.
 * @param {Element} button @param {boolean} isDisabled */
export function setDisabled(button, isDisabled) {
  button.setAttribute("aria-disabled", String(isDisabled));
}

/** @param {Element} element */
const isShown = (element) =>
  element.isConnected && !element.closest("[inert]")
  && (element.checkVisibility?.({ visibilityProperty: true }) ?? true);

/** @param {Element} element */
const identityOf = (element) => element.getAttribute("data-key") ?? element.textContent;

/** Focuses the element that has replaced `lost`, or else the nearest container.
 * @param {HTMLElement} lost @param {HTMLElement[]} ancestors The innermost is first. */
function refocus(lost, ancestors) {
  const nearest = ancestors.find(isShown);
  const container = nearest && nearest !== document.body ? nearest : document.querySelector("main");
  if (!container) return;
  const candidates = /** @type {HTMLElement[]} */ ([...container.querySelectorAll(lost.tagName)]);
  const target = candidates.find((element) =>
    identityOf(element) === identityOf(lost) && isShown(element)) ?? container;
  if (target.tabIndex < 0) target.tabIndex = -1;
  target.focus({ preventScroll: true });
}

/** From now on, the focus stays nearby when its element is replaced or hidden, and a
 * button that setDisabled() has disabled ignores clicks. */
export function guardFocus() {
  /** @type {HTMLElement[]} The focused element, and its ancestors at that time. */
  let path = [];
  document.addEventListener("focusin", (event) => {
    path = event.composedPath().filter((target) => target instanceof Element)
      .map((element) => /** @type {HTMLElement} */ (element));
  });
  document.addEventListener("click", (event) => {
    if (/** @type {Element} */ (event.target).closest('[aria-disabled="true"]')) event.stopPropagation();
  }, true);
  document.addEventListener("pointerdown", () => { path = []; }, true);
  new MutationObserver(() => {
    const [focused, ...ancestors] = path;
    // An embedded tour must not take the focus from the page around it.
    const mayFocus = window === window.top || document.hasFocus();
    if (focused && mayFocus && !isShown(focused)) refocus(focused, ancestors);
  }).observe(document.body, { subtree: true, childList: true, attributeFilter: ["hidden", "class", "open", "inert"] });
}
