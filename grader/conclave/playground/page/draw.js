// Shows a step. picture.py has drawn the cluster; this adds the motion.

import { setChildren, setDisabled } from "../../reports/page/access.js";
import { setup } from "./api.js";
import { byId, control, make, shape } from "./dom.js";
import { loadFilm } from "./film.js";
import { drawPuzzle } from "./puzzle.js";
import { drawQuestion } from "./question.js";

/** @typedef {import("./api.js").Step} Step */

const FLIGHT_MS = 300;

/** @param {string} selector */
const shapes = (selector) =>
  /** @type {SVGGElement[]} */ ([...byId("picture").querySelectorAll(selector)]);

/**
 * The keyframe in which a label is inside a node.
 * @param {SVGGElement} label
 * @param {string} node
 */
function inside(label, node) {
  const from = label.getBBox();
  const to = shape(node)?.getBBox() ?? from;
  const x = to.x - from.x + (to.width - from.width) / 2;
  const y = to.y - from.y + (to.height - from.height) / 2;
  return { transform: `translate(${x}px, ${y}px)`, opacity: 0 };
}

/**
 * Moves delivered messages into their receivers, and new ones out of their senders.
 * @param {SVGGElement[]} before The labels of the previous picture.
 * @param {string[]} delivered
 */
function animate(before, delivered) {
  const arrived = before.filter((label) => delivered.includes(label.dataset.key ?? ""));
  const waiting = before.filter((label) => !arrived.includes(label));
  for (const label of shapes(".message.flying:not(.faint)")) {
    if (waiting.some((old) => old.ariaLabel === label.ariaLabel)) continue;
    const [sender] = (label.dataset.key ?? "").split(">");
    label.animate([{ ...inside(label, sender), offset: 0 }], { duration: FLIGHT_MS, easing: "ease-out" });
  }
  for (const label of arrived) {
    const [, receiver] = (label.dataset.key ?? "").split(">");
    label.removeAttribute("data-key");
    label.removeAttribute("tabindex");
    label.ariaHidden = "true";
    label.style.pointerEvents = "none";
    shapes("svg")[0].append(label);
    label.animate([inside(label, receiver)], { duration: FLIGHT_MS, easing: "ease-in" })
      .onfinish = () => label.remove();
  }
}

/** @param {string[]} alert */
const alertElement = ([className, heading, text]) => make("div", { className }, make("b", {}, heading), text);

/** @param {string[]} alert */
export function addAlert(alert) {
  byId("alerts").append(alertElement(alert));
}

/**
 * An alert that still applies stays in place, so that it is announced only once.
 * @param {Step} step
 */
function drawAlerts({ alerts = [], live }) {
  /** @type {HTMLElement[]} */
  const elements = alerts.map(alertElement);
  if (live?.puzzle?.difference) elements.push(alertElement(["note", "Where the runs part", live.puzzle.difference]));
  if (live?.recording) {
    elements.push(make("a", { href: live.recording, target: "_blank" },
      "Watch a recorded tour on the reference solution"));
  }
  setChildren(byId("alerts"), elements);
}

/** The count would otherwise suggest that the tour is over. */
export function drawLeftTour() {
  byId("position").ariaValueText = byId("count").textContent += ", off the tour";
  addAlert(["", "Left the tour", "These are your own moves. Undo leads back."]);
}

/** @param {import("./api.js").Refusal} refusal */
export function drawRefusal({ error, details }) {
  setChildren(byId("alerts"), [alertElement(["bad", "Error", error]),
    ...details ? [make("pre", { tabIndex: 0 }, details)] : []]);
}

/** @param {Step} step */
export const positionsOf = (step) => step.live?.positions ?? step.stops;

/**
 * @param {Step} step
 * @param {boolean} isForward
 */
export function draw(step, isForward) {
  const { live, line, stops } = step;
  const before = shapes(".message.flying[data-key]");
  const focused = shapes(":focus")[0]?.dataset.key;
  const isMoving = isForward && !matchMedia("(prefers-reduced-motion)").matches;
  const first = live?.lacks.includes("timeout") ? "send it a command" : "time it out";
  const advice = stops.length > 1 && !live?.puzzle ? "Click Next to play the moves."
    : `Click a node to ${first}, and then click its messages.`;
  const caption = live && line === 0 && !live.stuck
    ? `You are the network, and the clocks are stopped. ${advice}`
    : step.caption;
  const parts = [...step.picture.split("\n"), ...step.parts];
  const film = step.film.map(([text, lines]) => ({ caption: text, picture: lines.map((at) => parts[at]).join("") }));
  byId("next").classList.toggle("last", line >= stops[stops.length - 1]);
  loadFilm([...film, { picture: step.picture, caption }], isMoving);
  if (focused) (shape(focused) ?? shapes(".message")[0] ?? shape("1")).focus();
  if (isMoving && !step.film.length) animate(before, step.delivered);

  document.title = byId("title").textContent = step.title || "Playground";
  byId("code").textContent = live?.code ?? setup.code ?? "";
  drawPuzzle(live?.puzzle);
  drawQuestion(step.question);
  drawAlerts(step);

  setDisabled(byId("back"), line <= stops[0]);
  const isUnsolved = live?.puzzle && line === stops[0] && stops.length > 1;
  const isAsking = document.body.classList.contains("asking");
  byId("next").textContent = isUnsolved ? "Show a solution" : isAsking ? "Reveal →" : "Next →";
  byId("next").classList.toggle("primary", !isUnsolved && !isAsking);
  control("position").max = String(positionsOf(step).length - 1);
  control("position").value = String(positionsOf(step).indexOf(line));
  const counted = stops.filter((stop) => stop > 0);
  byId("count").textContent = stops.includes(line)
    ? `${counted.indexOf(line) + 1} of ${counted.length}` : `line ${line}`;
  byId("position").ariaValueText = byId("count").textContent;
  setDisabled(byId("heal"), !step.cuts.length);
}
