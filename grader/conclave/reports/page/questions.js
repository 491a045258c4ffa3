/*
 * questions.js - "Who set this?", "When did this run?", and a coroutine's turns.
 * Each moves the cursor with go() and says what it found with answer().
 */
"use strict";

function link(text, act, title) {
  const element = button(text, act);
  element.className = "link";
  if (title) element.title = title;
  return element;
}

const mono = (text) => make("code", "", text);
const placeText = ({ fn, line }) => `${fn.file.name}:${line} in ${fn.name}()`;

function answer(...parts) {
  document.getElementById("answer").replaceChildren(...parts);
}

/* How to record a time that this page lacks. */
function howToRecord(time) {
  return [" That is outside the recorded steps. To record it, run ", make("code",
    "command", `${RUN.command} --record-until ${time / 1000}`)];
}

function stepText(number) {
  const step = STEP_OF.get(number);
  const [time, node] = step ? [step.time, step.node] : RUN.times[number];
  return `step ${number} (node ${node}, ${when(time)})`;
}

/* Goes to a line in a step, if that is recorded. Returns the rest of an answer. */
function goToLine(number, file, line, choose = (found) => found.at(-1)) {
  const step = STEP_OF.get(number);
  if (!step) {
    browse(file, line);
    return howToRecord(RUN.times[number][0]);
  }
  const at = choose(visitsOf(step, file, line), step);
  go(step, at);
  if (at !== undefined) return [];
  browse(file, line);
  return step.skipped ? [" Only the end of this long step is recorded."] : [];
}

/* The visit from which a visit's function was called, or -1. */
function callerOf(step, position) {
  const parent = step.calls[step.visits[position][0]][1];
  return step.visits.findLastIndex((visit, at) => at < position && visit[0] === parent);
}

/* ---- Who set this? ------------------------------------------------------ */

function whoSet(name, text, [number, place, caller], isRead) {
  const subject = mono(`${name} = ${text}`), where = placeOf(place);
  const other = RUN.other_labs.length ? [" To record an earlier lab too, replay with ",
    mono(`--record-lab ${RUN.other_labs.at(-1)}`), "."] : [];
  if (!number) {
    answer(subject, ": no recorded line set this. It is an initial value, or it came "
      + "from the kit or another lab.", ...other);
    return;
  }
  if (!where) {
    if (STEP_OF.has(number)) go(STEP_OF.get(number));
    answer(subject, ` was set in ${stepText(number)} by its initializer, the kit or `
      + "another lab.", ...other);
    return;
  }
  const limit = isRead && number === cursor.step.n ? cursor.at : Infinity;
  const writes = (step, at) => valuesOf(step.visits[at]).some(([kind, , value]) =>
    (kind === WRITE || kind === LOCAL) && value === text);
  const rest = goToLine(number, where.fn.file, where.line, (found, step) => {
    const earlier = found.filter((at) => at <= limit);
    return earlier.findLast((at) => writes(step, at)) ?? earlier.at(-1) ?? found[0];
  });
  const from = placeOf(caller), { step, at } = cursor;
  answer(subject, ` was set at ${placeText(where)}`, ...from ? [", called from ",
    link(placeText(from), () => step.n === number && at >= 0 && callerOf(step, at) >= 0
      ? go(step, callerOf(step, at)) : browse(from.fn.file, from.line))] : [],
  `, in ${stepText(number)}.`, ...rest);
}

/* A local is followed within its call: to an assignment, to the caller, or to the
 * coroutine's previous turn. */
function whoSetLocal(name, text, step, position) {
  const subject = mono(`${name} = ${text}`), visit = step.visits[position];
  const fn = functionOf(step, visit), local = localsBefore(step, position).get(name);
  const previous = turnOf(step, visit)[2];
  if (local && local.at >= 0) {
    go(step, local.at);
    answer(subject, ` was set at ${placeText({ fn, line: step.visits[local.at][1] })}, `
      + `in ${stepText(step.n)}.`);
  } else if (!step.calls[visit[0]][3]) {
    const caller = callerOf(step, position);
    go(step, caller >= 0 ? caller : step.visits.findIndex((one) => one[0] === visit[0]));
    answer(subject, ` is an argument of ${fn.name}(), passed by `
      + (caller >= 0 ? "this line." : "the kit or another lab."));
  } else {
    const earlier = STEP_OF.get(previous);
    const at = earlier ? earlier.visits.findLastIndex((one, index) =>
      functionOf(earlier, one) === fn && (earlier !== step || index < position
        && one[0] < visit[0]) && turnOf(earlier, one)[0] === turnOf(step, visit)[0]) : -1;
    if (at < 0)
      answer(subject, " was set before this turn.",
        ...previous && !earlier ? howToRecord(RUN.times[previous][0]) : []);
    else if (valuesOf(earlier.visits[at]).some((one) => one[0] === LOCAL && one[1] === name)) {
      go(earlier, at);
      answer(subject, ` was set here, in ${stepText(earlier.n)}.`);
    } else whoSetLocal(name, text, earlier, at);
  }
}

/* ---- When did this run? -------------------------------------------------- */

/* [step number, visit] of each known execution of a line, in order. The visit is
 * -1 if it is not recorded. */
function executions(file, line) {
  const found = RUN.steps.flatMap((step) =>
    visitsOf(step, file, line).map((at) => [step.n, at]));
  for (const number of file.ran[line] || [])
    if (!found.some(([n]) => n === number)) found.push([number, -1]);
  return found.sort((a, b) => a[0] - b[0] || a[1] - b[1]);
}

/* The search starts at `from`, which may be just after a step's last visit. */
function whenRan(file, line, way, mayTurn = false, from = cursor) {
  const all = executions(file, line), name = `${file.name}:${line}`;
  const side = ([n, at], start) => Math.sign(n - start.step.n || at - start.at);
  const nearest = (to, start) => to < 0 ? all.findLast((one) => side(one, start) < 0)
    : all.find((one) => side(one, start) > 0);
  const found = nearest(way, from) || mayTurn && nearest(-way, from);
  const more = () => [-1, 1].filter((to) => nearest(to, cursor)).flatMap((to) => [" ",
    link(to < 0 ? "‹ earlier" : "later ›", () => whenRan(file, line, to))]);
  if (!found) {
    browse(file, line);
    answer(all.length ? `${name} has no ${mayTurn ? "other" : way < 0 ? "earlier" : "later"}`
      + " recorded execution." : file.ran[line] ? `${name} never ran in this test.`
      : `${name} did not run in the recorded steps.`, ...more());
    return;
  }
  const isExact = Math.max(found[0], from.step.n) <= RUN.window[1]
    && (side(found, from) < 0 ? from.step.n : Math.min(found[0], from.step.n)) >= RUN.window[0];
  const rest = goToLine(found[0], file, line, () => found[1] < 0 ? undefined : found[1]);
  answer(`${name} ran in ${stepText(found[0])}.`, ...rest,
    isExact ? "" : " It may also have run in unrecorded steps between.", ...more());
}

/* ---- Turns --------------------------------------------------------------- */

/* The first or last visit of a coroutine in a step. */
function visitOfTurn(step, coroutine, way) {
  const isIts = (visit) => turnOf(step, visit)[0] === coroutine;
  const waits = step.visits.findLastIndex((visit) => isIts(visit) && hasKind(visit, WAIT));
  return way > 0 ? step.visits.findIndex(isIts)
    : waits >= 0 ? waits : step.visits.findLastIndex(isIts);
}

function followTurn(way) {
  const { step, at } = cursor;
  if (at < 0) return;
  const turn = step.calls[step.visits[at][0]][2];
  const [coroutine, name, previous] = step.turns[turn];
  const steps = way > 0 ? RUN.steps.slice(step.index) : [STEP_OF.get(previous)];
  for (const other of coroutine ? steps.filter(Boolean) : []) {
    const isWanted = (visit) => turnOf(other, visit)[0] === coroutine && (other !== step
      || Math.sign(step.calls[visit[0]][2] - turn) === way);
    const found = way > 0 ? other.visits.findIndex(isWanted)
      : other.visits.findLastIndex((visit) => isWanted(visit) && hasKind(visit, WAIT));
    if (found < 0) continue;
    const resumed = other.visits.findLastIndex((visit) => hasKind(visit, RESUME)
      && other.calls[visit[0]][2] === other.calls[other.visits[found][0]][2]);
    go(other, way > 0 && resumed >= 0 ? resumed : found);
    answer(`The coroutine "${name}" ${way > 0 ? "resumes" : "began to wait"} here, in `
      + `${stepText(other.n)}.`);
    return;
  }
  if (!coroutine) answer("This code runs in the upcall itself, not in a coroutine.");
  else if (way > 0) answer(`The coroutine "${name}" has no later recorded turn.`);
  else if (!previous) answer(`This is the first turn of the coroutine "${name}".`);
  else answer(`The coroutine "${name}" last ran in ${stepText(previous)}.`,
    ...STEP_OF.has(previous) ? [] : howToRecord(RUN.times[previous][0]));
}

function goToWaiter(waiter) {
  const step = STEP_OF.get(waiter.step), where = placeOf(waiter.places[0]);
  const rest = goToLine(waiter.step, where.fn.file, where.line, () => {
    const at = visitOfTurn(step, waiter.coroutine, -1);
    return at < 0 ? undefined : at;
  });
  answer(`The coroutine "${waiter.name}" waits at ${placeText(where)} since `
    + `${stepText(waiter.step)}. `, ...readsOf(waiter), ...rest);
}

function readsOf(waiter) {
  return waiter.reads.flatMap(({ name, text, writer, now }, at) => [at ? ", " : "It read ",
    link(`${name} = ${text}`, () => whoSet(name, text, writer), "Who set this?"),
    ...now ? [" (", link(`now ${now.text}`, () => whoSet(name, now.text, now.writer),
      "Who set this?"), ")"] : []]);
}
