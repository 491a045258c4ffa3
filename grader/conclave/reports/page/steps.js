/*
 * steps.js - the recorded steps, as stepping/steps.py writes them, and the state of
 * the cluster after each. Nothing here draws.
 *
 *   step     {n, node, time, cause, frames, sent, acts, turns, calls, visits, ...}
 *   turn     [coroutine, its name, the step of its previous turn]
 *   call     [function, calling call or -1, turn, it is resumed, ...locals]
 *   visit    [call, line, ...values]: one execution of a line
 *   value    [kind, name, text, ...writer] for a read, else [kind, name, text, old]
 *   writer   step, place, the caller's place
 *   place    [function, line]; number 0 is code without probes
 *
 * Locals, values, places and functions are numbers of rows in their tables.
 */
"use strict";

const [READ, WRITE, LOCAL, COMPARE, WAIT, RESUME] = "rwlcpu";
let RUN = null;             /* DATA.debugger */
const STEP_OF = new Map();  /* by number */
const FRAME_OF = new Map(); /* the same */

function learnSteps() {
  RUN = DATA.debugger;
  for (const frame of FRAMES) FRAME_OF.set(frame.n, frame);
  for (const file of RUN.files) {
    file.lines = ["", ...file.text.split("\n")];
    file.name = file.path.split("/").pop();
  }
  RUN.functions = RUN.functions.map(([name, file, first, last]) =>
    ({ name, file: RUN.files[file], first, last }));
  RUN.steps.forEach((step, index) => {
    step.index = index;
    for (const name of ["frames", "sent", "acts", "turns", "calls", "visits",
      "before", "after"]) step[name] = step[name] || [];
    STEP_OF.set(step.n, step);
  });
}

const functionOf = (step, visit) => RUN.functions[step.calls[visit[0]][0]];
const turnOf = (step, visit) => step.turns[step.calls[visit[0]][2]];
const valuesOf = (visit) => visit.slice(2).map((number) => RUN.values[number]);
const hasKind = (visit, kind) => valuesOf(visit).some((one) => one[0] === kind);

/* {fn, line}, or null for code without probes. */
function placeOf(number) {
  const row = RUN.places[number];
  return row && { fn: RUN.functions[row[0]], line: row[1] };
}

/* The positions of a step's visits of a line. */
function visitsOf(step, file, line) {
  const found = [];
  step.visits.forEach((visit, at) => {
    if (visit[1] === line && functionOf(step, visit).file === file) found.push(at);
  });
  return found;
}

/* The locals of a visit's call when it starts: name -> {text, at}. `at` is the
 * visit that set it, or -1 if the call started or resumed with it. */
function localsBefore(step, position) {
  const call = step.visits[position][0], locals = new Map();
  for (const number of step.calls[call].slice(4))
    locals.set(RUN.values[number][1], { text: RUN.values[number][2], at: -1 });
  step.visits.slice(0, position).forEach((visit, at) => {
    for (const [kind, name, text] of visit[0] === call ? valuesOf(visit) : [])
      if (kind === LOCAL || kind === WRITE && locals.has(name))
        locals.set(name, { text, at });
  });
  return locals;
}

/* Node -> {isUp, raft, values, waiters} after a step. A value has `old` if that
 * step changed it. */
function stateAfter(last) {
  const nodes = new Map(IDS.map((id) =>
    [id, { isUp: false, raft: null, values: new Map(), waiters: new Map() }]));
  const apply = ([what, id, ...rest], isLast) => {
    const node = nodes.get(id);
    if (what === "node") {
      node.isUp = Boolean(rest[0]);
      if (rest[1]) Object.assign(node,
        { raft: null, values: new Map(), waiters: new Map() });
    } else if (what === "raft") {
      const [role, term, vote, commit, applied, base, runs] = rest;
      node.raft = { role, term, vote, commit, applied, base, runs };
    } else if (what === "set") {
      const [number, text, ...writer] = rest;
      const old = node.values.get(number)?.text ?? RUN.variables[number][1];
      node.values.set(number, { text, writer, old: isLast ? old : undefined });
    } else {
      const [slot, coroutine, name, step, ...places] = rest;
      node.waiters.set(slot, { node: id, coroutine, name, step, places });
      if (!places.length) node.waiters.delete(slot);
    }
  };
  for (const step of RUN.steps.slice(0, last.index + 1)) {
    for (const change of step.before) apply(change, false);
    for (const change of step.after) apply(change, step === last);
  }
  return nodes;
}

/* The variables that a waiting coroutine read last, with their present values. */
function lastReads(waiter, nodes) {
  const step = STEP_OF.get(waiter.step), reads = new Map();
  for (const visit of step ? step.visits : [])
    if (turnOf(step, visit)[0] === waiter.coroutine)
      for (const [kind, name, text, ...writer] of valuesOf(visit))
        if (kind === READ || kind === WRITE) {
          reads.delete(name);
          if (kind === READ) reads.set(name, { name, text, writer });
        }
  for (const [number, now] of nodes.get(waiter.node).values) {
    const read = reads.get(RUN.variables[number][0]);
    if (read && now.text !== read.text && now.text !== "non-NULL") read.now = now;
  }
  return [...reads.values()].reverse();
}

/* The waiting coroutines. First come those that may have missed a wake-up, because
 * a variable that they read has changed, and then the youngest. */
function waitersOf(nodes, firstNode) {
  const waiters = [...nodes.values()].filter((node) => node.isUp)
    .flatMap((node) => [...node.waiters.values()]);
  for (const waiter of waiters) {
    waiter.reads = lastReads(waiter, nodes).slice(0, 4);
    waiter.isStale = waiter.reads.some((read) => read.now);
  }
  return waiters.sort((a, b) => (b.node === firstNode) - (a.node === firstNode)
    || b.isStale - a.isStale || b.coroutine - a.coroutine);
}

/* The recorded step of a node at a time; with null, of any node. */
function stepAt(time, node) {
  const earlier = RUN.steps.filter((step) => step.time <= time);
  const step = earlier.findLast((one) => one.node === node) || earlier.at(-1);
  return step && (step.time === time || step.n >= RUN.window[0]
    && (time <= STEP_OF.get(RUN.window[1]).time || RUN.window[1] === RUN.count))
    ? step : null;
}
