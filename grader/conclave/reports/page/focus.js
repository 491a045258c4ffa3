/*
 * focus.js - chooses the time span that a failed test's page opens with.
 *
 * Messages come in short bursts with long silences between them, so the span
 * is chosen by legibility: it holds as many of the messages before the failure
 * as can still be told apart.
 */

/** @typedef {{time: number, end: number}} Message */

const FOCUS_BEFORE = 40, FOCUS_AFTER = 8; /* messages, at most */
const FOCUS_COLUMNS = 120;  /* messages in one column look like one message */
const FOCUS_LEGIBLE = 0.6;  /* share of send times with a column of their own */

/** Until the last has arrived, unless it was delayed for unusually long.
 * @param {Message[]} events @param {number} usualUs */
function spanOf(events, usualUs) {
  return [events[0].time, Math.max(...events.map(({ time, end }) =>
    Math.min(Math.max(end, time + usualUs), time + 8 * usualUs)))];
}

/** @param {Message[]} events @param {number} usualUs */
function isLegible(events, usualUs) {
  const [from, to] = spanOf(events, usualUs);
  const column = Math.max(1, to - from) / FOCUS_COLUMNS;
  const times = new Set(events.map((one) => Math.floor(one.time * 2 / usualUs)));
  const columns = new Set(events.map((one) =>
    Math.floor((one.time - from) / column)));
  return columns.size >= times.size * FOCUS_LEGIBLE;
}

/** Returns [from, to], or null if nothing happened in the test.
 * @param {Message[]} all @param {number} time  of the failure
 * @param {number} usualUs  how long a message usually travels */
export function spanAround(all, time, usualUs) {
  if (!all.length) return null;
  const last = Math.max(0, all.findLastIndex((one) => one.time <= time));
  /** @param {number} before @param {number} after */
  const slice = (before, after) =>
    all.slice(Math.max(0, last - before), last + after + 1);
  let before = FOCUS_BEFORE, after = FOCUS_AFTER;
  while (before > 0 && !isLegible(slice(before, 0), usualUs)) before--;
  while (after > 0 && !isLegible(slice(before, after), usualUs)) after--;
  const events = slice(before, after);
  const [from, to] = spanOf(events, usualUs);
  /* After a long silence, the failure is marked at the edge of the chart. */
  const wider = [Math.min(from, time), Math.max(to, time)];
  return wider[1] - wider[0] <= 3 * (to - from) ? wider : [from, to];
}
