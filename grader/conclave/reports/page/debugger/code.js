/*
 * code.js - the functions that ran in the current step, and the source with the
 * values that each line read and wrote.
 */
import { setText } from "../access.js";
import { button, make } from "../timeline.js";
import { cursor, go } from "./cursor.js";
import { linesOfCall } from "./iterations.js";
import { goToCaller, whenRan, whoChangedStore, whoSet } from "./questions.js";
import { KIND, RUN, functionOf, hasKind, valuesAt } from "./run.js";
import { byId, link } from "./text.js";
/** @import { Shown } from "./iterations.js" */
/** @import { File, Step, StoreRead, Value } from "./run.js" */

const SHOWN_VALUES = 6;  /* of a line, unless the cursor is on it */
const SHOWN_CALLS = 400;
const source = byId("source");

/** @param {HTMLElement} parent @param {HTMLElement | null} element */
function keepInSight(parent, element) {
  if (!element) return;
  const top = element.offsetTop - parent.scrollTop;
  if (top < 36 || top + element.offsetHeight > parent.clientHeight - 36)
    parent.scrollTop = element.offsetTop - parent.clientHeight * 0.55;
}

export const keepCursorInSight = () => keepInSight(source, source.querySelector(".here"));

/** The last visit of a call that wrote something, or else its first.
 * @param {Step} step @param {number} call */
function mainVisitOf(step, call) {
  const at = step.visits.findLastIndex((visit) => visit[0] === call && hasKind(visit, KIND.write));
  return at >= 0 ? at : step.visits.findIndex((visit) => visit[0] === call);
}

export function showCalls() {
  const { step, at } = cursor, parent = byId("calls");
  const current = at >= 0 ? step.visits[at][0] : -1;
  const depths = /** @type {number[]} */ ([]), rows = /** @type {HTMLElement[]} */ ([]);
  const writers = new Set(step.visits.filter((visit) => hasKind(visit, KIND.write))
    .map((visit) => visit[0]));
  let turn = -1;
  step.calls.forEach(([fn, caller, its, isResumed], call) => {
    depths[call] = caller < 0 ? 0 : depths[step.visits[caller][0]] + 1;
    if (Math.abs(call - current) > SHOWN_CALLS / 2) return;
    if (its !== turn)
      rows.push(make("h3", "", step.turns[its][0] ? `coroutine "${step.turns[its][1]}"`
        : "in the upcall"));
    turn = its;
    const { name, file } = RUN.functions[fn];
    const row = button(name, () => go(step, mainVisitOf(step, call)));
    row.style.paddingLeft = `${8 + 8 * Math.min(depths[call], 7)}px`;
    row.title = `${name}() in ${file.name}` + (isResumed ? ", resumed" : "")
      + (writers.has(call) ? "; it writes memory" : "");
    row.tabIndex = call === current ? 0 : -1; /* j and k reach every call */
    row.classList.toggle("resumed", Boolean(isResumed));
    row.classList.toggle("writes", writers.has(call));
    if (call === current) row.setAttribute("aria-current", "true");
    rows.push(row);
  });
  parent.replaceChildren(...rows.length ? rows
    : [make("p", "quiet", "None of your recorded code runs in this upcall.")]);
  keepInSight(parent, parent.querySelector("[aria-current]"));
}

/** @param {Value} value @param {number} position */
function valueElement({ kind, name, text, old, writer }, position) {
  if (kind === KIND.wait || kind === KIND.resume)
    return make("span", "value waits", kind === KIND.wait ? "waits" : "resumes");
  if (kind === KIND.write || kind === KIND.localWrite)
    return make("span", "value written",
      `${name} ← ${text}` + (old === undefined || old.length > 12 ? "" : ` (was ${old})`));
  if (kind === KIND.result || kind === KIND.returns)
    return make("span", "value", name ? `${name} = ${text}` : `returns ${text}`);
  const element = button(`${name} = ${text}`, () => {
    cursor.at = position;
    if (kind === KIND.argument) goToCaller();
    else whoSet(name, text, writer);
  });
  element.className = "value";
  element.title = "Who set this?";
  return element;
}

/** A line's values. Those from the store lead to its last change; an entry is too
 * large to be shown, so its call stands for it.
 * @param {Step} step @param {number} position */
function valueElements(step, position) {
  const reads = step.store_reads.filter(([at]) => at === position);
  /** @param {string} label @param {StoreRead} read */
  const storeValue = (label, read) => {
    const element = button(label, () => {
      cursor.at = position;
      whoChangedStore(label, read);
    });
    return Object.assign(element, { className: "value", title: `Who changed ${read[2]}?` });
  };
  const elements = valuesAt(step, position).map((value) => {
    const index = reads.findIndex(([, name]) => value.name === `${name}()`);
    return index < 0 ? valueElement(value, position)
      : storeValue(`${value.name} = ${value.text}`, reads.splice(index, 1)[0]);
  });
  return [...reads.map((read) => storeValue(`${read[1]}()`, read)), ...elements];
}

/** @param {File} file @param {number} line @param {Shown | undefined} shown
 * @param {boolean} ranElsewhere */
function lineElement(file, line, shown, ranElsewhere) {
  const { step } = cursor, text = file.lines[line];
  const code = make("code", "", text), body = make("div", "", code);
  let number = make("span", "number", String(line));
  if (file.ran[line] || shown || ranElsewhere) {
    number = button(String(line), (event) =>
      whenRan(file, line, event.shiftKey ? 1 : -1, true));
    const never = file.ran[line]?.length === 0 && !shown && !ranElsewhere;
    number.className = "number";
    number.title = "When did this run? (Shift: next)";
    if (never) body.append(make("span", "unused", "(never ran)"));
    number.ariaLabel = `Line ${line}${never ? ", never ran" : shown ? ", ran" : ""}`;
  }
  const element = make("div", shown ? "line ran" : ranElsewhere ? "line elsewhere"
    : "line", number, body);
  element.dataset.line = String(line);
  element.classList.toggle("here", line === cursor.line);
  if (!shown) return element;
  const { positions, position, distance } = shown;
  if (distance) {
    const count = Math.abs(distance);
    element.classList.add("other-iteration");
    body.append(make("span", "iteration",
      `${count} iteration${count > 1 ? "s" : ""} ${distance < 0 ? "earlier" : "later"} `));
  }
  const values = valueElements(step, position);
  const hidden = line === cursor.line ? 0 : values.length - SHOWN_VALUES;
  if (hidden > 1)
    values.splice(SHOWN_VALUES / 2, hidden,
      link(`+${hidden} `, () => go(step, position), "Show all"));
  body.append(...values);
  if (positions.length > 1) {
    const index = positions.indexOf(position);
    body.append(link(`${index + 1} of ${positions.length}`, () =>
      go(step, positions[(index + 1) % positions.length]), "Show the next iteration"));
  }
  code.addEventListener("click", () => {
    if (getSelection()?.isCollapsed) go(step, position);
  });
  return element;
}

/** The file at the cursor. Each function shows one of its calls in this step: the
 * last that began up to the cursor, or else the first. */
export function showSource() {
  const { step, at, file } = cursor, calls = new Map();
  const lines = new Map(), others = new Set();
  step.visits.forEach((visit, position) => {
    const fn = functionOf(step, visit);
    if (position <= at || !calls.has(fn)) calls.set(fn, visit[0]);
  });
  for (const visit of step.visits)
    if (functionOf(step, visit).file === file) others.add(visit[1]);
  for (const [fn, call] of calls)
    if (fn.file === file)
      linesOfCall(step, call, at).forEach((shown, line) => lines.set(line, shown));
  const wasFocused = source.contains(document.activeElement);
  const scrolled = source.dataset.path === file.path ? source.scrollTop : 0;
  source.dataset.path = file.path;
  source.replaceChildren(make("h3", "", file.path), ...file.lines.slice(1).map(
    (_, index) => lineElement(file, index + 1, lines.get(index + 1), others.has(index + 1))));
  source.scrollTop = scrolled;
  /* Tab stops only at the cursor's line; j, k, [ and ] reach the others. */
  for (const control of source.querySelectorAll(".line:not(.here) button"))
    control.setAttribute("tabindex", "-1");
  const here = /** @type {HTMLElement | null} */ (source.querySelector(".here"));
  const parts = [...here?.querySelectorAll("code, .iteration, .value") ?? []];
  setText(byId("position"), `${file.name}, line ${cursor.line}: `
    + parts.map((part) => part.textContent?.trim()).join(" · "));
  keepInSight(source, here);
  if (wasFocused) source.focus();
}
