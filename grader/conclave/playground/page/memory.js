// Keeps the user's moves, Undo and unapplied text across reloads and restarts of make play.

import { setup } from "./api.js";

/**
 * @typedef {import("./api.js").Place} Place
 * @typedef {{place: Place, draft?: string}} Moment `draft` is text under Moves that has not run.
 * @typedef {{start: string, now: Moment, earlier: Moment[]}} Memory `start` is the
 *   scenario that make play has opened, and `earlier` is what Undo leads to.
 */

const MAX_CHARACTERS = 500000; // of the texts that Undo leads to
const TAB = crypto.getRandomValues(new Uint32Array(2)).join("");

/** @type {Memory | undefined} */
let unsent;
let sending = Promise.resolve("");

/** @param {Memory} memory */
const hasMoves = ({ start, now }) => now.place.text !== start || Boolean(now.draft);

/**
 * This tab's memory. A new tab continues from the tab that was used last, and
 * its Undo ends with the moves of the others.
 * @returns {{memory: Memory, notice?: string}}
 */
export function recall() {
  const place = { text: setup.text ?? "", line: setup.line };
  const fresh = { start: place.text, now: { place }, earlier: [] };
  if (setup.steps) return { memory: fresh };
  /** @type {Memory | null} */
  const own = JSON.parse(sessionStorage.getItem(location.pathname) ?? "null");
  if (own) return { memory: own };
  const memories = setup.memories ?? [], latest = memories.at(-1);
  if (!latest) return { memory: fresh };
  const known = [latest.now, ...latest.earlier];
  const others = memories.filter(hasMoves).map(({ now }) => now).filter(({ place: { text }, draft }) =>
    !known.some((moment) => moment.place.text === text && (!draft || moment.draft === draft)));
  const earlier = [...others, ...latest.earlier];
  const more = others.length ? "Undo also leads to the moves of your other tabs." : "";
  if (!hasMoves(latest)) return { memory: { ...fresh, earlier }, notice: more };
  if (latest.start === place.text) {
    return { memory: { ...latest, earlier }, notice: `These are your moves from last time. ${more}` };
  }
  return { memory: { ...fresh, earlier: [...earlier, latest.now] },
    notice: `Undo brings back your moves from last time. ${more}` };
}

/**
 * Resolves with an error message, or with "".
 * @param {Memory} memory
 * @param {boolean} isUsersChange Only that makes this the tab that was used last.
 */
export async function remember(memory, isUsersChange) {
  if (setup.steps) return "";
  /** @type {Moment[]} */
  const earlier = [];
  let characters = 0;
  for (const moment of [...memory.earlier].reverse()) {
    characters += moment.place.text.length + (moment.draft?.length ?? 0);
    if (characters <= MAX_CHARACTERS) earlier.unshift(moment);
  }
  sessionStorage.setItem(location.pathname, JSON.stringify({ ...memory, earlier }));
  if (!isUsersChange) return "";
  unsent = { ...memory, earlier };
  sending = sending.then(send);
  return sending;
}

/** Of the changes that came during one request, the next sends only the last. */
async function send() {
  const memory = unsent;
  unsent = undefined;
  if (!memory) return "";
  try {
    const reply = await fetch("remember", { method: "POST", body: JSON.stringify({ tab: TAB, memory }) });
    return String((await reply.json()).error ?? "");
  } catch {
    return ""; // The next move says that the playground does not answer.
  }
}
