// A tour's question: its answers, and then how the prediction turned out.

import { setText } from "../../reports/page/access.js";
import { byId, make } from "./dom.js";
import { endFilm } from "./film.js";

const LETTERS = "ABCD";

/** @type {Map<string, number>} The chosen answers, from 1, by question. */
const choices = new Map();

/**
 * @param {import("./api.js").Question} question
 * @param {number} number
 */
function answerButton({ text, answers }, number) {
  const letter = LETTERS[number - 1];
  const button = make("button", { title: `Key: ${letter.toLowerCase()}` }, make("b", {}, letter), " ", answers[number - 1]);
  button.dataset.shortcut = `${letter} ${letter.toLowerCase()}`;
  button.onclick = () => {
    // A key that is pressed before the question is visible only shows it.
    if (document.body.classList.contains("earlier")) return endFilm();
    if (document.body.ariaBusy === "true") return undefined;
    choices.set(text, number);
    byId("next").focus({ preventScroll: true });
    return byId("next").click();
  };
  return button;
}

/**
 * The style and the text of the line below a later caption.
 * @param {import("./api.js").Question} question
 * @returns {[string, string]}
 */
function verdict({ text, answers, key, is_off_script: isOffScript }) {
  const choice = choices.get(text);
  const named = (/** @type {number} */ number) => `${LETTERS[number - 1]} (${answers[number - 1]})`;
  if (!key) return ["", choice ? `You predicted ${named(choice)}. Click Next to find out.` : ""];
  if (isOffScript) return ["note", choice ? `This run has left the tour. In the tour, the answer is ${named(key)}.` : ""];
  if (!choice) return ["note", `The answer is ${named(key)}.`];
  return choice === key ? ["good", `Right: the answer is ${named(key)}.`]
    : ["bad", `You predicted ${named(choice)}. The answer is ${named(key)}.`];
}

/** @param {import("./api.js").Question | null | undefined} question */
export function drawQuestion(question) {
  const asked = question?.is_asked && !question.is_off_script ? question : undefined;
  if (question?.is_asked) choices.delete(question.text);
  document.body.classList.toggle("asking", Boolean(asked));
  byId("answers").replaceChildren(...asked?.answers.map((_, at) => answerButton(asked, at + 1)) ?? []);
  const [style, text] = question ? verdict(question) : ["", ""];
  byId("verdict").className = style;
  setText(byId("verdict"), text);
}
