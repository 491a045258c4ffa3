/* nodes.js - the state of each node after a step. Nothing here draws. */
import { NODES } from "../timeline.js";
import { KIND, RUN, STEP_OF, placeOf, turnOf, valuesAt } from "./run.js";
/** @import { Change, Place, Step, Value, Writer } from "./run.js" */

/**
 * @typedef {{role: string, term: string, vote: number, commit: number, applied: number,
 *   base: number, runs: [first: number, last: number, term: string][]}} Raft
 * @typedef {{text: string, writer: Writer, old?: string}} Variable
 *   It has `old` if the step wrote it.
 * @typedef {Value & {now?: Variable}} Read  It has `now` if it has changed since.
 * @typedef {{node: number, coroutine: number, name: string, step: number,
 *   places: Place[]}} Waiter
 * @typedef {{isUp: boolean, raft?: Raft, values: Map<number, Variable>,
 *   waiters: Map<number, Waiter>}} NodeState
 * @typedef {Record<number, NodeState>} Cluster
 */

const SHOWN_READS = 4;

/** @returns {NodeState} */
const newNode = () => ({ isUp: false, values: new Map(), waiters: new Map() });

/** @param {Cluster} nodes @param {Change} change @param {boolean} isLast */
function apply(nodes, [what, id, ...rest], isLast) {
  const node = nodes[id];
  if (what === "node") {
    nodes[id] = { ...rest[1] ? newNode() : node, isUp: Boolean(rest[0]) };
  } else if (what === "raft") {
    const [role, term, vote, commit, applied, base, runs] = rest;
    node.raft = { role, term, vote, commit, applied, base, runs };
  } else if (what === "set") {
    const [number, text, ...writer] = rest;
    const old = node.values.get(number)?.text ?? RUN.variables[number][1];
    node.values.set(number, { text, writer, old: isLast ? old : undefined });
  } else {
    const [slot, coroutine, name, step, ...places] = rest;
    node.waiters.set(slot, { node: id, coroutine, name, step,
      places: places.flatMap((one) => placeOf(one) ?? []) });
    if (!places.length) node.waiters.delete(slot);
  }
}

/** For a step of a copy, this is the state of that copy.
 * @param {Step} last @returns {Cluster} */
export function stateAfter(last) {
  const nodes = Object.fromEntries(NODES.map(({ id }) => [id, newNode()]));
  for (const step of RUN.steps.slice(0, last.index + 1)) {
    if (step.copy !== last.copy) continue;
    for (const change of step.before) apply(nodes, change, false);
    for (const change of step.after) apply(nodes, change, step === last);
  }
  return nodes;
}

/** The variables that a waiting coroutine read last.
 * @param {Waiter} waiter @param {Cluster} nodes */
function lastReads(waiter, nodes) {
  /** @type {Map<string, Read>} */
  const reads = new Map(), step = STEP_OF.get(waiter.step);
  step?.visits.forEach((visit, at) => {
    for (const value of turnOf(step, visit)[0] === waiter.coroutine ? valuesAt(step, at) : []) {
      if (value.kind === KIND.read || value.kind === KIND.write) reads.delete(value.name);
      if (value.kind === KIND.read) reads.set(value.name, value);
    }
  });
  for (const [number, now] of nodes[waiter.node].values) {
    const read = reads.get(RUN.variables[number][0]);
    /* The table of variables abbreviates pointers and strings. */
    if (read && now.text !== read.text && !/^non-NULL$|…$/.test(now.text)) read.now = now;
  }
  return [...reads.values()].reverse().slice(0, SHOWN_READS);
}

/** The waiting coroutines. First come those that may have missed a wake-up, because
 * a variable that they read has changed, and then the youngest.
 * @param {Cluster} nodes @param {number | null} firstNode */
export function waitersOf(nodes, firstNode) {
  const waiters = Object.values(nodes).filter((node) => node.isUp)
    .flatMap((node) => [...node.waiters.values()]).map((waiter) => {
      const reads = lastReads(waiter, nodes);
      return { ...waiter, reads,
        rank: 2 * Number(waiter.node === firstNode) + Number(reads.some((one) => one.now)) };
    });
  return waiters.sort((a, b) => b.rank - a.rank || b.coroutine - a.coroutine);
}
