/* main.js - starts a test's page with the step debugger. */
import { DATA, button, make, start, timeline } from "../timeline.js";
import { showCalls, showSource } from "./code.js";
import { cursor, go, onMove, undo } from "./cursor.js";
import { causesOf, followSelection, paintRecordedSteps, showCause, showLeads } from "./events.js";
import { linesOfCall } from "./iterations.js";
import { LEGEND, stepBy, takeKey } from "./keys.js";
import { goToOpening } from "./opening.js";
import { followTurn, whenRan } from "./questions.js";
import { RUN, functionOf, loadRun } from "./run.js";
import { showPanel, togglePanel } from "./state.js";
import { byId, inputById } from "./text.js";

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

/* Moves the timeline's parts to make room. */
function layOut() {
  loadRun();
  byId("stage").prepend(byId("tools"));
  byId("stage").append(byId("cluster"));
  byId("panels").append(byId("side"));
  byId("wrong").after(button("Filters", () => byId("tools").classList.toggle("open")));
  byId("cluster").hidden = !RUN.steps.some((step) =>
    [...step.before, ...step.after].some(([what]) => what === "raft"));
  if (DATA.wrong) byId("head").append(make("p", "", DATA.test.observed));
  showLeads();
  const functions = inputById("functions");
  functions.append(new Option("Go to function…", ""));
  for (const file of RUN.files) {
    const group = make("optgroup", "", ...RUN.functions.flatMap((fn, number) =>
      fn.file === file ? [new Option(fn.name, String(number))] : []));
    group.label = file.name;
    if (group.children.length) functions.append(group);
  }
  functions.onchange = () => {
    const fn = RUN.functions[parseInt(functions.value, 10)];
    if (fn) whenRan(fn.file, fn.first, -1, true);
    functions.value = "";
    byId("source").focus();
  };
}

function startDebugger() {
  byId("step-back").onclick = () => stepBy(-1);
  byId("step-on").onclick = () => stepBy(1);
  byId("turn-back").onclick = () => followTurn(-1);
  byId("turn-on").onclick = () => followTurn(1);
  byId("undo").onclick = undo;
  byId("variable-filter").oninput = () => showPanel();
  for (const element of byId("tabs").querySelectorAll("button"))
    element.onclick = () => togglePanel(String(element.dataset.panel));
  onMove(redraw);
  goToOpening();
  if (RUN.why === "waits") showPanel("coroutines");
}

start({ legend: LEGEND, layOut, start: startDebugger, paint: paintRecordedSteps,
  onSelect: followSelection, takeKey });
