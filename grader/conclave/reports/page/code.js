/*
 * code.js - the functions that ran in the current step, and the source with the
 * values that each line read and wrote.
 */
"use strict";

const SHOWN_VALUES = 6;  /* of a line, unless the cursor is on it */
const SHOWN_CALLS = 400;
const source = document.getElementById("source");

function keepInSight(parent, element) {
  if (!element) return;
  const top = element.offsetTop - parent.scrollTop;
  if (top < 36 || top + element.offsetHeight > parent.clientHeight - 36)
    parent.scrollTop = element.offsetTop - parent.clientHeight * 0.55;
}

/* The last visit of a call that wrote something, or else its first. */
function mainVisitOf(step, call) {
  const at = step.visits.findLastIndex((visit) => visit[0] === call && hasKind(visit, WRITE));
  return at >= 0 ? at : step.visits.findIndex((visit) => visit[0] === call);
}

function showCalls() {
  const { step, at } = cursor, parent = document.getElementById("calls");
  const current = at >= 0 ? step.visits[at][0] : -1, depths = [], rows = [];
  const writers = new Set(step.visits.filter((visit) => hasKind(visit, WRITE))
    .map((visit) => visit[0]));
  let turn = -1;
  step.calls.forEach(([fn, caller, its, isResumed], call) => {
    depths[call] = caller < 0 ? 0 : depths[caller] + 1;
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
    row.tabIndex = -1; /* j and k reach every call */
    row.classList.toggle("resumed", Boolean(isResumed));
    row.classList.toggle("writes", writers.has(call));
    if (call === current) row.setAttribute("aria-current", "true");
    rows.push(row);
  });
  parent.replaceChildren(...rows.length ? rows
    : [make("p", "quiet", "None of your recorded code runs in this step.")]);
  keepInSight(parent, parent.querySelector("[aria-current]"));
}

/* The locals that a line mentions, unless it only assigns them. */
function localsReadBy(step, position, text) {
  const code = text.replace(/"(\\.|[^"])*"|\/\*.*?(\*\/|$)|\/\/.*/g, "");
  const paths = [...code.matchAll(/(?<![\w.]|->)[A-Za-z_]\w*(\.\w+)*(\s*=(?!=))?/g)]
    .filter((found) => !found[2]).map((found) => found[0]);
  const isHeader = step.visits[position][1] === functionOf(step, step.visits[position]).first;
  return [...localsBefore(step, position)].filter(([name, local]) =>
    local.text !== "non-NULL" && (isHeader || paths.some((path) => name === path
      || name.startsWith(`${path}.`) || name.startsWith(`${path}[`))));
}

function valueElements(step, position, text) {
  const values = valuesOf(step.visits[position]);
  const question = (name, shown, ask) => {
    const element = button(`${name} = ${shown}`, () => {
      cursor.at = position;
      ask();
    });
    element.className = "value";
    element.title = "Who set this?";
    return element;
  };
  const reads = values.filter(([kind, , shown]) => kind === READ && shown !== "non-NULL");
  const note = (kind, words) => make("span", `value ${kind}`, words);
  const of = (wanted) => values.filter(([kind]) => kind === wanted);
  const isShadowed = (name) => reads.some((one) => one[1] === name);
  return [
    [...of(RESUME).map(() => note("waits", "resumes")),
      ...reads.map(([, name, shown, ...writer]) =>
        question(name, shown, () => whoSet(name, shown, writer, true))),
      ...localsReadBy(step, position, text).filter(([name]) => !isShadowed(name))
        .map(([name, local]) => question(name, local.text,
          () => whoSetLocal(name, local.text, step, position))),
      ...of(COMPARE).map(([, operands]) => note("", `compares ${operands}`))],
    [...of(WRITE), ...of(LOCAL)].map(([, name, shown, old]) => note("written",
      `${name} ← ${shown}` + (old === undefined || old === shown || old.length > 12 ? ""
        : ` (was ${old})`))),
    of(WAIT).map(() => note("waits", "waits"))];
}

function lineElement(file, line, positions, ranElsewhere) {
  const { step, at } = cursor, text = file.lines[line];
  const body = make("div", "", make("code", "", text));
  let number = make("span", "number", String(line));
  if (file.ran[line] || positions || ranElsewhere
      || /^\s*(return|break|continue|goto)\b/.test(text)) {
    number = button(String(line), (event) =>
      whenRan(file, line, event.shiftKey ? 1 : -1, true));
    const never = file.ran[line] && !file.ran[line].length && !positions && !ranElsewhere;
    number.className = never ? "number never" : "number";
    number.title = never ? "This line never ran" : "When did this run? (Shift: next)";
    number.tabIndex = -1; /* < and > ask the same */
  }
  const element = make("div", positions ? "line ran" : ranElsewhere ? "line elsewhere"
    : "line", number, body);
  element.dataset.line = line;
  element.classList.toggle("here", line === cursor.line);
  if (!positions) return element;
  const position = positions.findLast((one) => one <= at) ?? positions[0];
  const most = line === cursor.line ? Infinity : SHOWN_VALUES;
  for (const group of valueElements(step, position, text)) {
    body.append(...group.slice(0, most));
    if (group.length > most)
      body.append(link(`+${group.length - most} `, () => go(step, position), "Show all"));
  }
  if (positions.length > 1) {
    const index = positions.indexOf(position);
    body.append(link(`${index + 1} of ${positions.length}`, () =>
      go(step, positions[(index + 1) % positions.length]), "Show the next iteration"));
  }
  body.firstChild.addEventListener("click", () => {
    if (getSelection().isCollapsed) go(step, position);
  });
  return element;
}

/* The file at the cursor. Each function shows one of its calls in this step: the
 * last that began up to the cursor, or else the first. */
function showSource() {
  const { step, at, file } = cursor, calls = new Map();
  const lines = new Map(), others = new Set();
  step.visits.forEach((visit, position) => {
    const fn = functionOf(step, visit);
    if (position <= at || !calls.has(fn)) calls.set(fn, visit[0]);
  });
  step.visits.forEach((visit, position) => {
    const fn = functionOf(step, visit), line = visit[1];
    if (fn.file !== file) return;
    if (calls.get(fn) !== visit[0]) others.add(line);
    else if (lines.has(line)) lines.get(line).push(position);
    else lines.set(line, [position]);
  });
  const wasFocused = source.contains(document.activeElement);
  const scrolled = source.dataset.path === file.path ? source.scrollTop : 0;
  source.dataset.path = file.path;
  source.replaceChildren(make("h3", "", file.path), ...file.lines.slice(1).map(
    (_, index) => lineElement(file, index + 1, lines.get(index + 1), others.has(index + 1))));
  source.scrollTop = scrolled;
  keepInSight(source, source.querySelector(".here"));
  if (wasFocused) source.focus();
}
