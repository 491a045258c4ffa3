// The list of a question's earlier comments, from which one can be reused.

import { byId, make } from "../../../conclave/playground/page/dom.js";

/** @typedef {import("./api.js").Entry} Entry */
/** @typedef {Entry & {count: number}} Used */

export class Comments {
  /** @type {Used[]} */
  #all = [];
  /** @type {Used[]} */
  #shown = [];
  /** @type {Entry} */
  #typed = {points: "", comment: ""};
  #selected = -1;
  #fill;

  /** @param {(entry: Entry) => void} fill puts an entry into the fields */
  constructor(fill) {
    this.#fill = fill;
  }

  /**
   * The commonest come first. The list holds still while one is selected.
   * @param {Entry[]} entries
   */
  update(entries) {
    /** @type {Map<string, Used>} */
    const used = new Map();
    for (const {points, comment} of entries.filter((entry) => entry.comment)) {
      const key = JSON.stringify([points, comment]);
      used.set(key, {points, comment, count: (used.get(key)?.count ?? 0) + 1});
    }
    this.#all = [...used.values()].sort((a, b) => b.count - a.count || a.comment.localeCompare(b.comment));
    if (this.#selected < 0) this.filter(this.#typed);
  }

  /**
   * Lists the comments that have every typed word.
   * @param {Entry} typed
   */
  filter(typed) {
    const words = typed.comment.toLowerCase().split(/\s+/);
    this.#typed = typed;
    this.#selected = -1;
    this.#shown = this.#all.filter(({comment}) => words.every((word) => comment.toLowerCase().includes(word)));
    byId("comments").replaceChildren(...this.#shown.map(({points, comment, count}, index) =>
      make("li", {onclick: () => this.#select(index)},
        make("b", {}, points ? `${points} pt` : ""), make("span", {}, comment),
        make("span", {className: "quiet"}, `${count}×`))));
  }

  /** @param {number} step Above the first comment is what the user typed. */
  move(step) {
    const index = Math.max(-1, Math.min(this.#shown.length - 1, this.#selected + step));
    if (index !== this.#selected) this.#select(index);
  }

  /** @param {number} index Its points apply unless the user has typed some. */
  #select(index) {
    this.#selected = index;
    [...byId("comments").children].forEach((item, at) => { item.ariaCurrent = String(at === index); });
    byId("comments").children[index]?.scrollIntoView({block: "nearest"});
    const {points, comment} = this.#shown[index] ?? this.#typed;
    this.#fill({points: this.#typed.points || points, comment});
  }
}
