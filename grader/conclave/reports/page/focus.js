/*
 * focus.js - chooses the time span that a failed test's page opens with.
 *
 * Messages come in short bursts with long silences between them, so the span
 * is chosen by legibility: it holds as many of the messages before the failure
 * as can still be told apart.
 */
"use strict";

const FOCUS_BEFORE = 40, FOCUS_AFTER = 8; /* messages, at most */
const FOCUS_COLUMNS = 120;  /* messages in one column look like one message */
const FOCUS_LEGIBLE = 0.6;  /* share of send times with a column of their own */

/* When a message has arrived, unless it was delayed for unusually long. */
const drawnUntil = (event) =>
  Math.min(Math.max(event.end, event.time + usualUs), event.time + 8 * usualUs);

function spanOf(events) {
  return [events[0].time, Math.max(...events.map(drawnUntil))];
}

function isLegible(events, [from, to]) {
  const column = Math.max(1, to - from) / FOCUS_COLUMNS;
  const times = new Set(events.map((one) => Math.floor(one.time * 2 / usualUs)));
  const columns = new Set(events.map((one) =>
    Math.floor((one.time - from) / column)));
  return columns.size >= times.size * FOCUS_LEGIBLE;
}

/* Returns [from, to], or null if nothing happened in the test. */
function spanAroundFailure() {
  const all = FRAMES.length ? FRAMES
    : EVENTS.filter((one) => one !== wrongEvent);
  if (!all.length) return null;
  const time = DATA.wrong.focus ? DATA.wrong.focus[0] : wrongEvent.time;
  const last = Math.max(0, firstFrom(all, time + 1) - 1);
  const slice = (before, after) =>
    all.slice(Math.max(0, last - before), last + after + 1);
  const isGood = (events) => isLegible(events, spanOf(events));
  let before = FOCUS_BEFORE, after = FOCUS_AFTER;
  while (before > 0 && !isGood(slice(before, 0))) before--;
  while (after > 0 && !isGood(slice(before, after))) after--;
  const events = slice(before, after);
  const [from, to] = spanOf(events);
  /* After a long silence, the failure is marked at the edge of the chart. */
  const wider = [Math.min(from, time), Math.max(to, time)];
  return wider[1] - wider[0] <= 3 * (to - from) ? wider : [from, to];
}
