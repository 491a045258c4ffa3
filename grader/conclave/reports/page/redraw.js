// Updates the demo's picture in place. Elements that have not changed stay, with
// their focus, tooltip and animation.

/** @type {WeakMap<Element, string>} The markup from which each was made. */
const sources = new WeakMap();

/**
 * Animates a message's dot, a shard or a timer bar.
 * @param {SVGElement} element
 * @param {number} nowUs
 */
function animate(element, nowUs) {
  const { from, to, left, due } = element.dataset;
  const timing = {
    delay: (Number(left) - nowUs) / 1000,
    duration: (Number(due) - Number(left)) / 1000,
  };
  if (from && to) element.animate({ translate: [from, to], opacity: [1, 1] }, timing);
  else element.animate({ scale: ["1 1", "0 1"] }, { ...timing, fill: "both" });
}

/**
 * @param {Element} svg
 * @param {Element} wanted
 * @param {number} nowUs
 */
function update(svg, wanted, nowUs) {
  for (const { name, value } of wanted.attributes) svg.setAttribute(name, value);
  const markups = [...wanted.children].map((element) => element.outerHTML);
  for (const element of [...svg.children]) {
    if (!markups.includes(sources.get(element) ?? "")) element.remove();
  }
  for (const [index, element] of [...wanted.children].entries()) {
    const present = svg.children.item(index);
    if (present && sources.get(present) === markups[index]) continue;
    sources.set(element, markups[index]);
    svg.insertBefore(element, present);
    if (element.matches("[data-due]")) animate(/** @type {SVGElement} */ (element), nowUs);
    if (element.matches(".message")) { // Only the playground can act on a message.
      element.removeAttribute("tabindex");
      element.setAttribute("role", "img");
    }
  }
  for (const extra of [...svg.children].slice(markups.length)) extra.remove();
}

/**
 * @param {HTMLElement} container
 * @param {string} markup The elements of picture/picture.py.
 * @param {number} nowUs The time on the clock of the proxy's record.
 */
export function redrawPicture(container, markup, nowUs) {
  const template = document.createElement("template");
  template.innerHTML = markup;
  const wanted = [...template.content.children];
  for (const extra of [...container.children].slice(wanted.length)) extra.remove();
  for (const [index, part] of wanted.entries()) {
    const present = container.children.item(index);
    if (!present) container.append(part.cloneNode());
    else if (present.getAttribute("class") !== part.getAttribute("class")) present.replaceWith(part.cloneNode());
    update(container.children[index], part, nowUs);
  }
}
