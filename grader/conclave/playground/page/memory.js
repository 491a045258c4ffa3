// Keeps the user's moves, Undo and unapplied text across reloads and restarts of make play.

import { setup } from "./api.js";

/**
 * @typedef {import("./api.js").Place} Place
 * @typedef {{place: Place, draft?: string}} Moment `draft` is text under Moves that has not run.
 * @typedef {{start: string, now: Moment, earlier: Moment[]}} Memory `start` is the
 *   scenario that make play has opened, and `earlier` is what Undo leads to.
 */

const LATEST = "conclave-playground";
const MAX_CHARACTERS = 500000; // of the texts that Undo leads to

/** @returns {Memory | null} */
const parse = (/** @type {string | null} */ text) => JSON.parse(text ?? "null");

/**
 * This tab's memory. Each make play has a new address, so a new tab continues
 * from the latest memory of any tab.
 * @returns {{memory: Memory, notice?: string}}
 */
export function recall() {
  const place = { text: setup.text ?? "", line: setup.line };
  const fresh = { start: place.text, now: { place }, earlier: [] };
  if (setup.steps) return { memory: fresh };
  const own = parse(sessionStorage.getItem(location.pathname));
  if (own) return { memory: own };
  const latest = parse(localStorage.getItem(LATEST));
  if (!latest) return { memory: fresh };
  const { start, now, earlier } = latest;
  if (now.place.text === start && !now.draft) return { memory: { ...fresh, earlier } };
  if (start === place.text) {
    return { memory: { start, now, earlier: [...earlier, fresh.now] },
      notice: "These are your moves from last time. Undo returns to the start." };
  }
  return { memory: { ...fresh, earlier: [...earlier, now] }, notice: "Undo brings back your moves from last time." };
}

/** @param {Memory} memory */
export function remember(memory) {
  if (setup.steps) return;
  /** @type {Moment[]} */
  const earlier = [];
  let characters = 0;
  for (const moment of [...memory.earlier].reverse()) {
    characters += moment.place.text.length + (moment.draft?.length ?? 0);
    if (characters <= MAX_CHARACTERS) earlier.unshift(moment);
  }
  const text = JSON.stringify({ ...memory, earlier });
  sessionStorage.setItem(location.pathname, text);
  localStorage.setItem(LATEST, text);
}
