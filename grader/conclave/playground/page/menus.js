// The menus. Each resolves to the chosen move or scenario, or to "" if it is closed.

import { setup } from "./api.js";
import { byId, dialog, make } from "./dom.js";

/** @typedef {import("./api.js").Step} Step */

const MARGIN = 10;
const VALUES = "xyzabcdefghijklmnopqrstuvw";

/**
 * @param {Element} anchor
 * @param {string} title
 * @param {Node[]} parts
 * @returns {Promise<string>}
 */
function open(anchor, title, parts) {
  const menu = dialog("menu");
  const form = make("form", {}, make("h2", {}, title), ...parts);
  menu.replaceChildren(form);
  menu.ariaLabel = title;
  menu.style.left = "0";
  menu.showModal();
  const box = anchor.getBoundingClientRect();
  const fit = (/** @type {number} */ wanted, /** @type {number} */ room) =>
    `${Math.max(MARGIN, Math.min(wanted, room - MARGIN))}px`;
  menu.style.left = fit(box.right + MARGIN, innerWidth - menu.offsetWidth);
  menu.style.top = fit(box.top, innerHeight - menu.offsetHeight);
  return new Promise((resolve) => {
    menu.onclose = () => menu.open || resolve("");
    form.onsubmit = (event) => {
      event.preventDefault();
      menu.close();
      resolve(/** @type {HTMLButtonElement} */ (event.submitter).value);
    };
  });
}

/**
 * @param {string} label
 * @param {string} value
 */
const choice = (label, value) => make("button", { value }, label);

/**
 * @param {Element} anchor
 * @param {Step} step
 * @param {number} id
 */
export function nodeMenu(anchor, step, id) {
  const { role, syncs } = step.nodes[id - 1];
  const lab = step.live?.lab;
  const value = VALUES[step.clients.length % VALUES.length];
  const choices = role === "down" ? [choice("Restart", `restart ${id}`)] : [
    role !== "leader" && choice("Time out", `timeout ${id}`),
    lab !== "election" && choice(`Write ${value}`, `write ${id} ${value}`),
    lab !== "election" && choice("Read", `read ${id}`),
    lab === "persistence" && choice("Take a snapshot", `snapshot ${id}`),
    role !== "follower" && choice("Run its clock until it sends", `wait ${id}`),
    syncs === null ? choice("Stall its disk", `stall ${id}`) : choice("Resume its disk", `unstall ${id}`),
    Boolean(syncs) && choice("Finish one sync", `sync ${id}`),
    choice("Crash", `crash ${id}`),
  ];
  return open(anchor, `Node ${id}`, lab ? choices.flatMap((one) => one || [])
    : [make("p", {}, "This page is a recording. Run make play to make your own moves.")]);
}

/**
 * Lists a link's messages, newest first.
 * @param {Element} anchor
 * @param {Step} step
 * @param {string} link
 */
export function linkMenu(anchor, step, link) {
  const list = (/** @type {boolean} */ late) => step.messages
    .filter((one) => one.link.join(">") === link && one.late === late).reverse()
    .map(({ kind, fields, name }) => make("section", {},
      make("b", {}, kind), make("p", {}, fields),
      make("div", { className: "buttons live" }, ...["Deliver", "Drop", "Duplicate"].map(
        (verb) => choice(verb, `${verb.toLowerCase()} ${name}`)))));
  const [parts, late] = [list(false), list(true)];
  if (late.length) {
    parts.push(make("details", { open: !parts.length },
      make("summary", {}, `${late.length} late: the caller's deadline has passed`), ...late));
  }
  return open(anchor, `From node ${link.replace(">", " to node ")}`, parts);
}

/** @param {Step} step */
export function partitionMenu(step) {
  const button = make("button", { className: "primary", disabled: true }, "Partition");
  const boxes = step.nodes.map(({ id }) => make("input", { type: "checkbox", value: String(id) }));
  const onchange = () => {
    const side = boxes.filter((box) => box.checked).map((box) => box.value);
    button.value = `partition ${side.join(",")}`;
    button.disabled = side.length === 0 || side.length === boxes.length;
  };
  for (const box of boxes) box.onchange = onchange;
  const labels = boxes.map((box) => make("label", {}, box, ` Node ${box.value}`));
  return open(byId("partition"), "Separate from the others", [...labels, button]);
}

export function scenarioMenu() {
  const columns = Object.entries(setup.menu ?? {}).map(([group, texts]) => make("section", {},
    make("b", {}, group), ...Object.entries(texts).map(([title, text]) => choice(title, text))));
  return open(byId("open"), "Open a scenario", [make("div", { className: "columns" }, ...columns)]);
}
