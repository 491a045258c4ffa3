/* cursor.js - where the debugger is, how it got there, and what it says about that. */
import { setDisabled } from "../access.js";
import { KIND, RUN, functionOf, hasKind, recordedStep } from "./run.js";
import { byId } from "./text.js";
/** @import { Content } from "../timeline.js" */
/** @import { File, Step } from "./run.js" */

/** @typedef {{step: Step, at: number, file: File, line: number}} Cursor
 * A step, a position in it, and the line that is shown. */

export const ADVICE = "Click a value (key v) to see who set it, or a line number to see when it ran.";

export const cursor = /** @type {Cursor} */ ({});
/** @type {{cursor: Cursor, answer: Content[], time?: number}[]} */
const visited = [];
/** @type {(isNewStep: boolean) => void} */
let redraw = () => {};

/** @param {typeof redraw} listener */
export function onMove(listener) {
  redraw = listener;
}

/** A screen reader announces each answer, but not the same advice after every move.
 * @param {Content[]} parts */
export function answer(...parts) {
  if (parts[0] === ADVICE && byId("answer").textContent === ADVICE) return;
  byId("answer").replaceChildren(...parts);
}

/** @param {Cursor} next */
function show(next) {
  const isNewStep = next.step !== cursor.step;
  Object.assign(cursor, next);
  setDisabled(byId("undo"), !visited.length);
  document.documentElement.dataset.step = String(cursor.step.n);
  redraw(isNewStep);
}

/** All moves of one click or key are undone together. @param {Cursor} next */
function move(next) {
  const time = window.event?.timeStamp;
  if (cursor.step && visited.at(-1)?.time !== time)
    visited.push({ cursor: { ...cursor }, time, answer: [...byId("answer").childNodes] });
  show(next);
}

/** By default, a step shows the last line that wrote memory.
 * @param {Step} step @param {number} [position] */
export function go(step, position) {
  const written = step.visits.findLastIndex((visit) => hasKind(visit, KIND.write));
  const at = position ?? (written >= 0 ? written : step.visits.length - 1);
  const visit = step.visits[at];
  move({ step, at, file: visit ? functionOf(step, visit).file : cursor.file || RUN.files[0],
    line: visit ? visit[1] : cursor.line || 1 });
  answer(ADVICE);
}

/** Shows a line without leaving the step. @param {File} file @param {number} line */
export const browse = (file, line) => move({ ...cursor, file, line });

/** The cursor as JSON. */
export const place = () =>
  ({ step: cursor.step.n, at: cursor.at, file: RUN.files.indexOf(cursor.file), line: cursor.line });

/** @param {ReturnType<typeof place>} earlier */
export function returnTo(earlier) {
  if (JSON.stringify(earlier) === JSON.stringify(place())) return;
  move({ ...earlier, step: recordedStep(earlier.step), file: RUN.files[earlier.file] });
  answer(ADVICE);
}

export function undo() {
  const earlier = visited.pop();
  if (!earlier) return;
  show(earlier.cursor);
  answer(...earlier.answer);
}
