/* main.js - starts a test's page with the step debugger. */
import { button, start, timeline } from "../timeline.js";
import { keepCursorInSight, showCalls, showSource } from "./code.js";
import { cursor, go, onMove, place, returnTo, undo } from "./cursor.js";
import { causesOf, followSelection, paintRecordedSteps, showCause, showLeads,
  showReply } from "./events.js";
import { offerFunctions } from "./functions.js";
import { linesOfCall } from "./iterations.js";
import { LEGEND, stepBy, takeKey } from "./keys.js";
import { goToOpening } from "./opening.js";
import { followTurn } from "./questions.js";
import { RUN, functionOf, loadRun } from "./run.js";
import { showPanel, togglePanel } from "./state.js";
import { byId } from "./text.js";

/* These are the page's globals, for tests and screenshots. */
export { linesOfCall, RUN, cursor, functionOf, go, timeline };

/** @param {boolean} isNewStep */
function redraw(isNewStep) {
  showCalls();
  showSource();
  if (!isNewStep) return;
  showCause();
  showPanel();
  timeline.reveal(cursor.step.time, cursor.step.node);
  timeline.highlight(causesOf(cursor.step)[0] || null);
}

/** @param {string} id @param {string} name */
function skipTo(id, name) {
  const skip = button(`Skip to ${name}`, () => {
    if (byId(id).hidden) showPanel(id);
    byId(id).focus();
  });
  skip.className = "skip";
  return skip;
}

/* Moves the timeline's parts to make room. */
function layOut() {
  loadRun();
  byId("stage").prepend(byId("tools"));
  byId("stage").append(byId("cluster"));
  byId("panels").append(byId("side"));
  const filters = button("Filters", () => {
    filters.ariaExpanded = String(byId("tools").classList.toggle("open"));
  });
  Object.assign(filters, { id: "filters", ariaExpanded: "false" });
  byId("wrong").after(filters);
  document.body.prepend(skipTo("source", "the code"), skipTo("variables", "the variables"));
  byId("cluster").hidden = !RUN.steps.some((step) =>
    [...step.before, ...step.after].some(([what]) => what === "raft"));
  showLeads();
  offerFunctions();
}

/** @param {ReturnType<typeof place> | undefined} earlier */
function startDebugger(earlier) {
  byId("step-back").onclick = () => stepBy(-1);
  byId("step-on").onclick = () => stepBy(1);
  byId("turn-back").onclick = () => followTurn(-1);
  byId("turn-on").onclick = () => followTurn(1);
  byId("undo").onclick = undo;
  byId("variable-filter").oninput = () => showPanel();
  for (const element of byId("tabs").querySelectorAll("button"))
    element.onclick = () => togglePanel(String(element.dataset.panel));
  new ResizeObserver(keepCursorInSight).observe(byId("source"));
  onMove(redraw);
  goToOpening();
  if (RUN.why === "waits") showPanel("coroutines");
  if (earlier) returnTo(earlier);
}

start({ legend: LEGEND, layOut, start: startDebugger, paint: paintRecordedSteps,
  onSelect: followSelection, takeKey, place, showReply });
