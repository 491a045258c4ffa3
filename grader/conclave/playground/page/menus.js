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
  menu.style.left = fit(box.right + MARGIN, document.documentElement.clientWidth - menu.offsetWidth);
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
 * A field for a client's command. It starts with the previous command, for a retry.
 * @param {Step} step
 * @param {number} id
 */
function commandField(step, id) {
  const usages = Object.entries(step.live?.commands ?? {}).map((words) => words.join(" ").trim());
  const value = step.clients.map(([, request]) => request).filter((text) => /^[A-Z]/.test(text)).pop() ?? "";
  const field = make("input", { type: "text", id: "command", ariaLabel: "Command", value, autocomplete: "off" });
  const send = choice("Send", "");
  const update = () => Object.assign(send, { value: `ask ${id} ${field.value}`, disabled: !field.value.trim() });
  field.oninput = update;
  field.onkeydown = (event) => {
    if (event.key !== "Enter") return;
    event.preventDefault();
    send.click();
  };
  return usages.length ? [make("section", {}, make("div", { className: "buttons" }, field, update()),
    make("p", { className: "quiet" }, usages.join(" · ")))] : [];
}

/**
 * The moves that exchange many messages with the selected nodes.
 * @param {Step} step
 * @param {number} id
 */
function exchanges(step, id) {
  const { role, log } = step.nodes[id - 1];
  const last = log.length ? log[log.length - 1][1] : 0;
  const boxes = step.nodes.filter((one) => one.id !== id && one.role !== "down")
    .map((one) => make("input", { type: "checkbox", value: String(one.id), checked: true }));
  const index = make("input", { type: "number", id: "index", min: "1", max: String(last), value: String(last) });
  const labels = role === "leader" ? { replicate: "Replicate", heartbeat: "Send a heartbeat" } : { elect: "Elect it" };
  const buttons = Object.entries(labels).filter(([verb]) => !step.live?.lacks.includes(verb))
    .map(([verb, label]) => Object.assign(choice(label, ""), { name: verb }));
  const update = () => {
    const peers = boxes.filter((box) => box.checked).map((box) => box.value).join(",");
    for (const button of buttons) {
      const until = button.name === "replicate" && index.valueAsNumber < last ? ` ${index.value}` : "";
      Object.assign(button, { value: `${button.name} ${id} ${peers}${until}`, disabled: !peers });
    }
  };
  update();
  const row = (/** @type {(Node | string)[]} */ ...parts) => make("div", { className: "buttons" }, ...parts);
  return buttons.length && boxes.length ? [make("section", { oninput: update },
    row(role === "leader" ? "To nodes" : "With the votes of", ...boxes.map((box) => make("label", {}, box, ` ${box.value}`))),
    ...buttons.map((button) => button.name === "replicate" && last
      ? row(button, make("label", {}, "up to entry ", index)) : button))] : [];
}

/**
 * @param {Element} anchor
 * @param {Step} step
 * @param {number} id
 */
export function nodeMenu(anchor, step, id) {
  const { role, syncs } = step.nodes[id - 1];
  const { live } = step;
  const title = `Node ${id}`;
  if (!live) return open(anchor, title, [make("p", {}, "This page is a recording. Run make play to make your own moves.")]);
  if (role === "down") return open(anchor, title, [choice("Restart", `restart ${id}`)]);
  const value = VALUES[(live.played.match(/^write /gm)?.length ?? 0) % VALUES.length];
  const choices = [
    role !== "leader" && choice("Time out", `timeout ${id}`),
    choice(`Write ${value}`, `write ${id} ${value}`),
    choice("Read", `read ${id}`),
    choice("Take a snapshot", `snapshot ${id}`),
    role !== "follower" && choice("Run its clock until it sends", `wait ${id}`),
    syncs === null ? choice("Stall its disk", `stall ${id}`) : choice("Resume its disk", `unstall ${id}`),
    Boolean(syncs) && choice("Finish one sync", `sync ${id}`),
    choice("Crash", `crash ${id}`),
  ].flatMap((one) => one && !live.lacks.includes(one.value.split(" ")[0]) ? one : []);
  return open(anchor, title, [...choices, ...exchanges(step, id), ...commandField(step, id)]);
}

/**
 * Lists a link's messages, newest first, and the routine ones after the others.
 * @param {Element} anchor
 * @param {Step} step
 * @param {string} link
 */
export function linkMenu(anchor, step, link) {
  const list = (/** @type {boolean} */ isFolded) => step.messages
    .filter((one) => one.link.join(">") === link && (one.late && one.routine) === isFolded).reverse()
    .sort((one, other) => Number(one.routine) - Number(other.routine) || Number(one.late) - Number(other.late))
    .map(({ kind, label, frame, late, fields, name, fate }) => make("section", {},
      make("b", {}, kind, label === kind ? "" : `: ${label}`, !name ? ` (${fate})` : late ? " (late)" : ""),
      make("p", {}, frame ? `frame ${frame} · ` : "", fields),
      make("div", { className: "buttons live", hidden: !name }, ...["Deliver", "Drop", "Duplicate"].map(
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
  const cuts = make("section", {}, make("p", { className: "quiet" }, "Select two nodes to cut one link."));
  const advice = [...cuts.children];
  const onchange = () => {
    const side = boxes.filter((box) => box.checked).map((box) => box.value);
    button.value = `partition ${side.join(",")}`;
    button.disabled = side.length === 0 || side.length === boxes.length;
    const [one, other] = side;
    cuts.replaceChildren(...side.length !== 2 ? advice : [make("div", { className: "buttons" }, "Cut only",
      choice(`${one} ↔ ${other}`, `cut ${one} ${other}`), choice(`${one} → ${other}`, `cut ${one}>${other}`),
      choice(`${other} → ${one}`, `cut ${other}>${one}`))]);
  };
  for (const box of boxes) box.onchange = onchange;
  const labels = boxes.map((box) => make("label", {}, box, ` Node ${box.value}`));
  return open(byId("partition"), "Separate from the others", [...labels, button, cuts]);
}

/** Cancel comes first, so that a stray key shows nothing. */
export function sourceMenu() {
  return open(byId("debug"), "The debugger shows this solution's source code",
    [choice("Cancel", ""), choice("Show the source code", "show")]);
}

/** @type {Record<string, string>} */
const KINDS = { "Tours": "watch, and predict", "Puzzles": "make it go wrong", "Free play": "your own moves" };

/**
 * Offers the first tour, and then each lab's scenarios. One lab is unfolded at a time.
 * @param {string[]} solved Titles of puzzles.
 */
export function scenarioMenu(solved) {
  const labs = Object.entries(setup.menu ?? {});
  const tours = labs.flatMap(([, kinds]) => Object.entries(kinds.Tours));
  const [first, text] = tours.find(([, one]) => one === setup.first_tour) ?? tours[0] ?? [];
  const start = text ? [make("button", { className: "primary", value: text }, `Start here: ${first}`)] : [];
  const column = (/** @type {string} */ kind, /** @type {Record<string, string>} */ texts) =>
    make("section", {}, make("p", {}, make("b", {}, kind), make("span", { className: "quiet" }, `: ${KINDS[kind]}`)),
      ...Object.entries(texts).map(([title, one]) =>
        choice(one.startsWith("puzzle ") && solved.includes(title) ? `${title} (solved)` : title, one)));
  const folds = labs.map(([lab, kinds]) => make("details", { name: "lab" }, make("summary", {}, lab),
    make("div", { className: "columns" }, ...Object.entries(kinds)
      .filter(([, texts]) => Object.keys(texts).length).map(([kind, texts]) => column(kind, texts)))));
  return open(byId("open"), "Tours and puzzles", [...start, ...folds]);
}
