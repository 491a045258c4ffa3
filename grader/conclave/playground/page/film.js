// Plays the exchanges that lead to a step. Each has a dot, which pauses there.

import { setDisabled, setText } from "../../reports/page/access.js";
import { byId, make } from "./dom.js";

/** @typedef {import("./api.js").Picture} Picture */

const PICTURE_MS = 800;
const MAX_FILM_MS = 9000;

/** @type {Picture[]} */
let pictures = [];
let shown = 0;
let filmTimer = 0;

/**
 * @param {number} index
 * @param {boolean} isPlaying
 */
function showPicture(index, isPlaying) {
  const isEarlier = index < pictures.length - 1;
  const pauseMs = Math.min(PICTURE_MS, MAX_FILM_MS / pictures.length);
  shown = index;
  clearTimeout(filmTimer);
  filmTimer = isPlaying && isEarlier ? setTimeout(() => showPicture(index + 1, true), pauseMs) : 0;
  byId("picture").innerHTML = pictures[index].picture;
  setText(byId("caption"), pictures[index].caption);
  document.body.classList.toggle("earlier", isEarlier);
  setDisabled(byId("next"), !isEarlier && byId("next").classList.contains("last"));
  [...byId("film").children].forEach((dot, at) => dot.setAttribute("aria-pressed", String(at === index)));
}

/**
 * @param {Picture[]} all The last one is the step's own.
 * @param {boolean} isPlaying
 */
export function loadFilm(all, isPlaying) {
  pictures = all;
  byId("film").replaceChildren(...all.length < 2 ? [] : all.map(({ caption }, index) =>
    make("button", { title: caption, onclick: () => showPicture(index, false) })));
  showPicture(isPlaying ? 0 : all.length - 1, isPlaying);
}

/** Skips to the step itself. */
export function endFilm() {
  if (shown < pictures.length - 1) showPicture(pictures.length - 1, false);
}

/** Ends a running film, or advances a paused one. Returns whether there was one. */
export function advanceFilm() {
  if (shown >= pictures.length - 1) return false;
  showPicture(filmTimer ? pictures.length - 1 : shown + 1, false);
  return true;
}
