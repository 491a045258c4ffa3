// The playground's state and controls. A move appends a line to the scenario.

import { fitSwitch, guardFocus, hasShortcuts, setChildren, setDisabled, shortcutSwitch, textSwitch } from "../../reports/page/access.js";
import { ask, isWhole, setup, stepAt } from "./api.js";
import { byId, control, dialog, make, shape } from "./dom.js";
import { addAlert, draw, drawLeftTour, drawRefusal, positionsOf } from "./draw.js";
import { advanceFilm, endFilm } from "./film.js";
import { recall, remember } from "./memory.js";
import { linkMenu, nodeMenu, partitionMenu, scenarioMenu, sourceMenu } from "./menus.js";
import { showHint } from "./puzzle.js";

/** @typedef {import("./api.js").Place} Place */

const END = Number.MAX_SAFE_INTEGER;
const SLOW_MS = 1200;

const { memory, notice } = recall();
const { earlier } = memory;
let { place } = memory.now;
/** @type {import("./api.js").Step | undefined} Undefined while the code does not build. */
let step;
let isRefused = false; // The page shows an error in place of the latest result.
let isForgetful = false; // The server cannot store the moves.
let queue = Promise.resolve();
let pending = 0;
let timer = 0;

/**
 * Runs the user's actions in order, so that each sees the result of the last.
 * @param {() => unknown} action
 * @param {boolean} [isUsers] False for what every open tab does by itself.
 */
function enqueue(action, isUsers = true) {
  document.body.ariaBusy = String(++pending > 0);
  queue = queue.then(action).catch(reportError).then(async () => {
    setDisabled(byId("undo"), earlier.length === 0);
    await keep(isUsers).catch(reportError);
    document.body.ariaBusy = String(--pending > 0);
  });
}

/** @returns {import("./memory.js").Moment} */
function moment() {
  const { value, defaultValue } = control("text");
  return { place, draft: value === defaultValue ? undefined : value };
}

/** @param {boolean} isUsersChange */
async function keep(isUsersChange) {
  // Until the first place is shown, the editor does not have the draft.
  if (!control("text").defaultValue && !control("text").value) return;
  const error = await remember({ ...memory, now: moment() }, isUsersChange);
  if (error && !isForgetful) addAlert(["note", "Not kept", `These moves will not outlast this tab: ${error}`]);
  isForgetful = Boolean(error);
}

/**
 * Shows a place, and any text that had not been applied there.
 * @param {import("./memory.js").Moment} wanted
 */
async function restore({ place: wanted, draft }) {
  const isShown = await show(wanted);
  if (isShown || draft !== undefined) control("text").value = draft ?? control("text").defaultValue;
  if (draft !== undefined && byId("editor").hidden) buttons.edit();
  return isShown;
}

/**
 * Shows a place, and returns whether its scenario was accepted.
 * @param {Place} wanted
 */
async function show(wanted) {
  const reply = await stepAt(wanted);
  isRefused = "error" in reply;
  if ("error" in reply) {
    runSlowly(false);
    drawRefusal(reply);
    if (reply.line) selectLine(reply.line);
    if (!reply.details) return false;
    step = undefined;
  } else {
    if (reply.live?.stuck || reply.alerts?.length !== step?.alerts?.length) runSlowly(false);
    draw(reply, reply.line > (step?.line ?? END));
    step = reply;
    if (wanted.hasLeftTour) drawLeftTour();
  }
  for (const id of ["picture", "caption", "answers", "verdict"]) byId(id).inert = !step;
  // A challenge's text contains its solution. An unfinished edit is kept.
  const text = step?.live?.puzzle ? step.live.played : wanted.text;
  if (text !== control("text").defaultValue) control("text").value = control("text").defaultValue = text;
  place = { ...wanted, line: step?.line ?? wanted.line };
  return true;
}

/** @param {number} number */
function selectLine(number) {
  const lines = control("text").value.split("\n").slice(0, number);
  const end = lines.join("\n").length;
  control("text").setSelectionRange(end - lines[lines.length - 1].length, end);
  control("text").focus();
}

/**
 * Shows a place, from which Undo leads back. Returns whether it was accepted.
 * @param {Place} wanted
 */
async function change(wanted) {
  const before = moment();
  if (!await show(wanted)) return false;
  earlier.push(before.draft === wanted.text ? { place: before.place } : before);
  return true;
}

/** @param {string} text */
function move(text) {
  if (!text) return;
  enqueue(async () => {
    if (!step?.live) return;
    const { played, positions } = step.live;
    // A tour or a puzzle invites the user to take over.
    const hasLaterMoves = step.line < positions[positions.length - 1];
    const isScripted = Boolean(step.title);
    const hasLeftTour = place.hasLeftTour || isScripted && hasLaterMoves && !step.live.is_puzzle;
    if (await change({ ...place, text: `${played}${text}\n`, line: END, hasLeftTour })
        && hasLaterMoves && !isScripted) {
      addAlert(["", "Replaced", "This move has replaced the later ones. Undo brings them back."]);
    }
  });
}

/** @param {Place} start The scenario that make play has opened; its file may have changed. */
async function followFile(start) {
  if (start.text === memory.start) return;
  memory.start = start.text;
  if (await change(start)) addAlert(["", "Reloaded", "The scenario's file has changed."]);
}

async function rerun() {
  // A puzzle's search would compete with the check of the saved file.
  if (step?.live?.puzzle?.change && !isRefused && await isWhole(place)) {
    setChildren(byId("alerts"), []);
    addAlert(["note", "Not rebuilt", "This is still your earlier code. Your next click runs the new code."]);
    return;
  }
  dialog("menu").close();
  if (await show(place) && step) addAlert(["", "Rebuilt", "The same moves ran on the new build."]);
}

/** @param {(step: import("./api.js").Step) => number | undefined} choose */
function goTo(choose) {
  enqueue(() => {
    const line = step && choose(step);
    return line === undefined || line === place.line || show({ ...place, line });
  });
}

/** @param {boolean} isOn */
function runSlowly(isOn) {
  clearInterval(timer);
  timer = isOn ? setInterval(() => pending || move("step"), SLOW_MS) : 0;
  byId("slowly").ariaPressed = String(isOn);
  byId("slowly").textContent = isOn ? "Pause" : "Run slowly";
  if (isOn) move("step");
}

/** @param {string | undefined} key Of a node or a link. */
async function openMenu(key) {
  if (!key) return;
  runSlowly(false);
  await queue;
  endFilm();
  const anchor = shape(key);
  if (!step || !anchor || dialog("menu").open) return;
  anchor.focus(); // The menu returns the focus here.
  move(await (key.includes(">") ? linkMenu(anchor, step, key) : nodeMenu(anchor, step, Number(key))));
}

/**
 * @param {(puzzle: import("./api.js").Puzzle) => string} choose
 * @param {number} [line]
 */
function openFromPuzzle(choose, line) {
  enqueue(() => step?.live?.puzzle && change({ text: choose(step.live.puzzle), line }));
}

/** @param {Event} event */
const keyOf = (event) =>
  /** @type {Element} */ (event.target).closest("[data-key]")?.getAttribute("data-key") ?? undefined;

/** @type {Record<string, () => unknown>} */
const buttons = {
  back: () => goTo(({ stops, line }) => stops.filter((stop) => stop < line).pop()),
  next: () => advanceFilm() || goTo(({ stops, line }) => stops.find((stop) => stop > line)),
  step: () => move("step"),
  undo: () => enqueue(async () => earlier.length && await restore(earlier[earlier.length - 1]) && earlier.pop()),
  partition: async () => step && move(await partitionMenu(step)),
  heal: () => move("heal"),
  apply: () => enqueue(() => change({ text: control("text").value, line: END })),
  async open() {
    const text = await scenarioMenu(step?.live?.solved ?? []);
    if (text) enqueue(() => change({ text }));
  },
  settings: () => dialog("setting-list").showModal(),
  hint: showHint,
  restart: () => openFromPuzzle(({ start }) => start),
  solution: () => openFromPuzzle(({ solution }) => solution, END),
  "next-puzzle": () => openFromPuzzle(({ next }) => next),
  compare: () => enqueue(() => show({
    ...place, unchanged: !place.unchanged, line: step?.live?.puzzle?.parts_at || place.line })),
  edit() {
    byId("edit").ariaPressed = String(byId("editor").hidden);
    byId("editor").hidden = !byId("editor").hidden;
    byId("editor").scrollIntoView({ block: "nearest" });
  },
  save() {
    byId("save-error").textContent = "";
    dialog("saving").showModal();
  },
  export: () => enqueue(async () => {
    const reply = await ask("export", place);
    if ("error" in reply) return drawRefusal(reply);
    const href = URL.createObjectURL(new Blob([reply.text], { type: "text/html" }));
    return make("a", { href, download: `${document.title}.html` }).click();
  }),
  async debug() {
    if (step?.live?.is_solution && !await sourceMenu()) return;
    // A browser allows a new tab only during the click.
    const tab = window.open();
    tab?.document.body.append("Recording the lines that ran…");
    enqueue(async () => {
      const reply = await ask("debug", place);
      if ("text" in reply) return (tab ?? window).location.assign(new URL(reply.text, location.href));
      tab?.close();
      return drawRefusal(reply);
    });
  },
};

/** @param {KeyboardEvent} event */
function onKey(event) {
  const target = /** @type {Element} */ (event.target);
  if (event.ctrlKey || event.metaKey || event.altKey || target.closest("dialog[open], textarea")) return;
  if (target.id === "position" && event.key.startsWith("Arrow")) return;
  const button = [...document.querySelectorAll("button")].find((one) =>
    one.offsetParent && one.dataset.shortcut?.split(" ").includes(event.key));
  // A key that is held down stops at a question.
  if (event.repeat && document.body.classList.contains("asking")) return;
  if (["Enter", " "].includes(event.key) && keyOf(event)) openMenu(keyOf(event));
  else if (!hasShortcuts()) return;
  else if (button) button.click();
  else if (/^[1-9]$/.test(event.key)) openMenu(event.key);
  else return;
  event.preventDefault();
}

for (const [id, action] of Object.entries(buttons)) {
  byId(id).onclick = () => {
    runSlowly(false);
    action();
  };
}
for (const button of document.querySelectorAll("button")) {
  if (button.dataset.shortcut?.length === 1) button.title = `Key: ${button.dataset.shortcut}`;
}
for (const one of document.querySelectorAll("dialog")) {
  one.addEventListener("click", (event) => event.target === one && one.close());
}
byId("slowly").onclick = () => runSlowly(!timer);
byId("picture").onclick = (event) => openMenu(keyOf(event));
byId("position").oninput = () => {
  const index = Number(control("position").value);
  runSlowly(false);
  goTo((shown) => pending > 1 ? undefined : positionsOf(shown)[index]);
};
byId("save-form").onsubmit = (event) => {
  event.preventDefault();
  enqueue(async () => {
    const reply = await ask("save", { ...place, name: control("name").value, expect: control("expect").checked });
    if ("error" in reply) {
      byId("save-error").textContent = reply.error;
      return;
    }
    dialog("saving").close();
    addAlert(["good", "Saved", reply.text]);
  });
};
function chooseLayout() {
  const isAlone = window === window.top || shortFrame.matches;
  document.documentElement.className = isAlone ? "alone" : "embedded";
}

document.addEventListener("keydown", onKey);
document.querySelector("#setting-list h2")?.after(shortcutSwitch, textSwitch);
byId("picture").before(fitSwitch);
guardFocus();
document.body.classList.toggle("recorded", Boolean(setup.steps));
// In a zoomed window, a website's frame is too short for the whole picture.
const shortFrame = matchMedia("(max-height: 360px)");
shortFrame.onchange = chooseLayout;
chooseLayout();
if (!setup.steps) {
  control("text").oninput = () => keep(true);
  new EventSource("events").onmessage = ({ data }) => {
    /** @type {{start: Place, menu: typeof setup.menu, is_edited?: boolean}} */
    const news = JSON.parse(data);
    setup.menu = news.menu; // A lab that was just started has puzzles.
    enqueue(() => news.is_edited ? rerun() : followFile(news.start), false);
  };
}
enqueue(async () => {
  // Remembered moves that cannot run now stay in the editor.
  if (!await restore(memory.now)) control("text").value ||= place.text;
  if (notice) addAlert(["", "Kept", notice.trim()]);
}, false);
