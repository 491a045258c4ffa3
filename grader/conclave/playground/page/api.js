// The page's data, and its requests to session.py.

import { byId } from "./dom.js";

/**
 * @typedef {{id: number, role: string, log: number[][], syncs: number | null}} RaftNode
 * @typedef {{link: number[], name: string, kind: string, fields: string,
 *   label: string, frame?: number, late: boolean, routine: boolean, fate: string}} Message
 * @typedef {{picture: string, caption: string}} Picture
 * @typedef {{text: string, line?: number, unchanged?: boolean, hasLeftTour?: boolean}} Place A
 *   scenario, and a line in it. `unchanged` runs a puzzle's moves without its change.
 *
 * @typedef {object} Puzzle See puzzles.py.
 * @property {string} goal
 * @property {string[]} hints
 * @property {string} change Where the changed line is.
 * @property {string[]} diff
 * @property {string} start The scenario without the student's moves.
 * @property {string} solution The same with the witness.
 * @property {string} next Another puzzle.
 * @property {boolean} can_compare
 * @property {boolean} is_unchanged
 * @property {boolean} is_solved
 * @property {boolean} is_prevented The moves reach the goal only with the change, which is now off.
 * @property {number} parts_at The line at which the two runs first differ, or 0.
 * @property {string} difference
 *
 * @typedef {object} Live What only a server can provide.
 * @property {string[]} lacks The moves that the lab does not have.
 * @property {Record<string, string>} commands Its clients' commands, with their arguments.
 * @property {boolean} is_solution The code is not the user's own labs/.
 * @property {string} code Whose code runs.
 * @property {string} played The scenario up to this line.
 * @property {number[]} positions
 * @property {Puzzle | null} puzzle
 * @property {boolean} is_puzzle Also if the code keeps the puzzle from running.
 * @property {string[]} solved The titles of the solved puzzles.
 * @property {boolean} stuck The latest move could not be made.
 * @property {string} recording The address of this tour on correct code.
 *
 * @typedef {object} Question See scenarios/questions.py.
 * @property {string} text
 * @property {string[]} answers
 * @property {boolean} is_asked
 * @property {number} key
 * @property {boolean} [is_off_script] The code has not done what the scenario intends.
 *
 * @typedef {object} Step The cluster after one line.
 * @property {number} line
 * @property {number[]} stops
 * @property {string} title
 * @property {string} caption
 * @property {string} picture
 * @property {[caption: string, lines: number[]][]} film What has happened since the previous stop.
 * @property {string[]} parts The film's lines, numbered after those of `picture`.
 * @property {RaftNode[]} nodes
 * @property {Message[]} messages
 * @property {string[]} delivered
 * @property {number[][]} cuts
 * @property {[node: number, request: string, reply: string][]} clients
 * @property {string[][]} [alerts] Style, heading and text.
 * @property {Question | null} [question]
 * @property {Live} [live]
 *
 * @typedef {object} Setup A recording has `steps` and `code`.
 * @property {Step[]} [steps]
 * @property {string} [code]
 * @property {string} [text]
 * @property {number} [line]
 * @property {Record<string, Record<string, Record<string, string>>>} [menu] By lab, kind and title.
 * @property {string | null} [first_tour]
 * @property {import("./memory.js").Memory[]} [memories] Of earlier tabs, the newest last.
 *
 * @typedef {{error: string, details?: string, line?: number}} Refusal
 */

// A longer text is cut here, and is still long enough for the server to refuse.
const MAX_CHARACTERS = 70000;

/** @type {Setup} */
export const setup = JSON.parse(byId("data").textContent ?? "");

/**
 * @param {string} action
 * @param {Place & {name?: string, expect?: boolean}} request
 */
async function post(action, request) {
  const body = JSON.stringify({ ...request, hasLeftTour: undefined, text: request.text.slice(0, MAX_CHARACTERS) });
  try {
    return await (await fetch(action, { method: "POST", body })).json();
  } catch {
    return { error: "The playground does not answer. If you have restarted make play, open the "
      + "new address that it printed. Your moves will be there." };
  }
}

/** @type {(...request: Parameters<typeof post>) => Promise<{text: string} | Refusal>} */
export const ask = post;

/**
 * Whether the code builds, and has all its functions.
 * @param {Place} place
 * @returns {Promise<boolean>}
 */
export const isWhole = async (place) => Boolean((await post("check", place)).is_whole);

/**
 * @param {Place} place
 * @returns {Promise<Step | Refusal>}
 */
export async function stepAt(place) {
  if (!setup.steps) return post("step", place);
  return setup.steps.find((step) => step.line === place.line) ?? setup.steps[0];
}
