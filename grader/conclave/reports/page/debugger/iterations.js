/*
 * iterations.js - chooses which execution of each line to show, and tells how many
 * iterations of a loop separate it from the cursor.
 */
/** @import { Step } from "./run.js" */

/** A line's executions in one call, and the one that is shown. `distance` counts
 * iterations from the cursor, and is negative for an earlier one.
 * @typedef {{positions: number[], position: number, distance: number}} Shown */

/** @param {Step} step @param {number} call @param {number} cursor
 * @returns {Map<number, Shown>} by line */
export function linesOfCall(step, call, cursor) {
  const lines = /** @type {Map<number, number[]>} */ (new Map());
  const jumps = /** @type {{at: number, to: number}[]} */ ([]);
  let anchor = -1, previous = 0;
  step.visits.forEach(([its, line], at) => {
    if (its !== call) return;
    if (at <= cursor || anchor < 0) anchor = at;
    const positions = lines.get(line) ?? [];
    /* Within one statement, control may also move up, but to a new line. */
    if (line <= previous && positions.length) jumps.push({ at, to: line });
    positions.push(at);
    lines.set(line, positions);
    previous = line;
  });
  return new Map([...lines].map(([line, positions]) => {
    /** @param {number} end */
    const passes = (end) => jumps.filter(({ at, to }) => at <= end && to <= line).length;
    const [nearest] = [positions.findLast((at) => at <= anchor),
      positions.find((at) => at > anchor)]
      .flatMap((position) => position === undefined ? []
        : [{ positions, position, distance: passes(position) - passes(anchor) }])
      .sort((a, b) => Math.abs(a.distance) - Math.abs(b.distance));
    return [line, nearest];
  }));
}
