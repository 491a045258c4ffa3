// A puzzle's panel: the changed line, the goal and the hints.

import { setText } from "../../reports/page/access.js";
import { byId, make } from "./dom.js";

/** @type {import("./api.js").Puzzle | null | undefined} */
let puzzle;
let hintsShown = 0;

function drawHint() {
  const hints = puzzle?.hints ?? [];
  const isLast = hintsShown === hints.length;
  byId("hint").hidden = !hints.length;
  byId("hint").textContent = isLast ? "Hide the hint"
    : hintsShown === hints.length - 1 && puzzle?.solution ? "Last hint: a solution" : `Hint ${hintsShown + 1}`;
  setText(byId("hint-text"), hints[hintsShown - 1] ?? "");
  byId("solution").hidden = !(isLast && puzzle?.solution);
}

export function showHint() {
  hintsShown = (hintsShown + 1) % ((puzzle?.hints.length ?? 0) + 1);
  drawHint();
}

/** @param {import("./api.js").Puzzle | null | undefined} shown */
export function drawPuzzle(shown) {
  if (shown?.start !== puzzle?.start) hintsShown = 0;
  puzzle = shown;
  byId("challenge").hidden = !puzzle;
  if (!puzzle) return;
  byId("goal").textContent = `Goal: ${puzzle.goal}`;
  byId("change").hidden = !puzzle.change;
  byId("place").textContent = puzzle.change;
  byId("diff").replaceChildren(...puzzle.diff.map((line) =>
    make(line[0] === "-" ? "del" : line[0] === "+" ? "ins" : "span", {}, line)));
  byId("compare").hidden = !puzzle.can_compare;
  byId("compare").ariaPressed = String(puzzle.is_unchanged);
  byId("next-puzzle").hidden = !puzzle.next;
  drawHint();
}
