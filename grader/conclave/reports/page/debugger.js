/*
 * debugger.js - the cursor of the step debugger, its link to the chart, its keys,
 * and the step at which it opens. test.js starts it if the page has recorded steps.
 */
"use strict";

/* A step, a position in its visits (or -1), and the line that is shown. */
let cursor = null;
const visited = [];  /* earlier cursors, with their answers */
let tab = "variables";
let isFollowing = false; /* the chart's selection moves the cursor */
const byId = (id) => document.getElementById(id);

const DEBUGGER_LEGEND = [["↑ ↓", "previous or next step"],
  ["Shift ↑ ↓", "the same, on this node"], ["k j", "previous or next line that ran"],
  [", .", "the coroutine's previous or next turn"], ["u", "up to the calling line"],
  ["v", "this line's values; Enter asks who set one"],
  ["< >", "when did this line run before, or next?"], ["[ ]", "move through the file"],
  ["Backspace", "back to where you were"], ["f", "go to a function"],
  ["1 2 3 4", "choose a panel"]];

/* ---- The cursor ---------------------------------------------------------- */

/* By default, a step shows the last line that wrote memory. */
function go(step, position) {
  const written = step.visits.findLastIndex((visit) => hasKind(visit, WRITE));
  const at = position ?? (written >= 0 ? written : step.visits.length - 1);
  const visit = step.visits[at];
  move({ step, at, file: visit ? functionOf(step, visit).file : cursor?.file || RUN.files[0],
    line: visit ? visit[1] : cursor?.line || 1 });
  answer("Click a blue value to see who set it, or a line number to see when it ran.");
}

/* Shows a line without leaving the step. */
const browse = (file, line) => move({ ...cursor, file, line });

function move(next, isUndo = false) {
  const isNewStep = next.step !== cursor?.step;
  if (cursor && !isUndo && visited.at(-1)?.time !== window.event?.timeStamp)
    visited.push({ cursor: { ...cursor }, time: window.event?.timeStamp,
      answer: [...byId("answer").childNodes] });
  cursor = next;
  byId("undo").disabled = !visited.length;
  document.documentElement.dataset.step = cursor.step.n;
  showCalls();
  showSource();
  if (!isNewStep) return;
  showCause();
  showPanel();
  const { time, node } = cursor.step, top = laneY(PLACE.get(node));
  const span = view.to - view.from, from = Math.max(-span / 20, time - span * 0.7);
  if (time < view.from || time > view.to) setView(from, from + span);
  if (top < scroll.scrollTop || top + view.laneH > scroll.scrollTop + scroll.clientHeight)
    scroll.scrollTop = top + view.laneH - scroll.clientHeight;
  if (isFollowing) selected = causesOf(cursor.step)[0] || null;
  ask();
}

function undo() {
  const earlier = visited.pop();
  if (!earlier) return;
  move(earlier.cursor, true);
  answer(...earlier.answer);
}

function stepBy(way, isOneNode = byId("one-node").checked) {
  const { step } = cursor;
  const others = way > 0 ? RUN.steps.slice(step.index + 1)
    : RUN.steps.slice(0, step.index).reverse();
  const next = others.find((one) => (!isOneNode || one.node === step.node)
    && (one.visits.length || byId("all-steps").checked));
  if (!next) {
    const isWhole = way > 0 ? RUN.window[1] === RUN.count : RUN.window[0] === 1;
    answer(`There is no ${way > 0 ? "later" : "earlier"} step here.`,
      ...isWhole ? [] : howToRecord(step.time + way));
    return;
  }
  go(next);
  const missing = Math.abs(next.n - step.n) - Math.abs(next.index - step.index);
  if (missing) answer(`${missing} steps in between were skipped.`,
    ...howToRecord(Math.max(step.time, next.time)));
}

function lineBy(way) {
  const { step, at } = cursor;
  if (step.visits[at + way]) go(step, at + way);
  else answer(`This is the ${way > 0 ? "last" : "first"} line of this step.`);
}

/* ---- The step's cause and effects ---------------------------------------- */

const causesOf = (step) => step.frames.map((number) => FRAME_OF.get(number))
  .filter((frame) => frame && frame.to === step.node);

function frameLink(frame, end) {
  const other = RUN.steps.find((step) => end === "from" ? step.sent.includes(frame.n)
    : step.node === frame.to && step.frames.includes(frame.n));
  const text = `frame ${frame.n}: ${frame.text.replace(/\s+/g, " ")}`;
  return other ? link(text, () => go(other), `Go to the step that ${end === "from"
    ? "sent" : "received"} it\n${text}`) : text;
}

function showCause() {
  const { step } = cursor, { peer, text } = step;
  const frames = causesOf(step).map((frame) => frameLink(frame, "from"));
  /* In the order of enum upcall_kind (grader/sim/world/inside.h). */
  const cause = ["the node starts", `a stream with node ${peer} comes up`,
    `bytes arrive from node ${peer}`, `a stream with node ${peer} goes down`,
    "a timer fires", `the disk ${step.failed ? "returns an error for" : "completes"} `
      + (text || "an operation"), `a client sends ${text || "bytes"}`,
    "a client can take more bytes", "a client has finished sending", "a client disconnects",
    "the node is told to stop"][step.cause];
  const effects = [...step.crashed ? ["crashes"] : [], ...step.acts,
    ...step.sent.map((number) => FRAME_OF.has(number)
      ? make("span", "", "sends ", frameLink(FRAME_OF.get(number), "to"))
      : `sends frame ${number}`)];
  const joined = (parts) => parts.flatMap((part, at) => at ? ["; ", part] : [part]);
  const lines = [make("p", "", make("b", "", `Step ${step.n} of ${RUN.count} · node `
    + `${step.node} · ${when(step.time)}`), " · ", ...joined(frames.length ? frames : [cause])),
  make("p", "quiet", step.skipped ? "Only the end of this long step is recorded. " : "",
    ...effects.length ? ["The node: ", ...joined(effects)] : ["The node sends nothing."])];
  for (const line of lines) line.title = line.textContent;
  byId("cause").replaceChildren(...lines);
}

/* ---- The chart ----------------------------------------------------------- */

/* A dot on the lane for each step that ran the student's code. */
function paintRecordedSteps(ctx) {
  for (const step of cursor ? RUN.steps : []) {
    const isCurrent = step === cursor.step;
    if (step.time < view.from || step.time > view.to || !(step.visits.length || isCurrent))
      continue;
    const x = xOf(step.time);
    const y = barY(PLACE.get(step.node)) + (isCurrent ? BAR_H / 2 : BAR_H + 3);
    ctx.fillStyle = isCurrent ? colour.accent : colour.ink;
    ctx.strokeStyle = colour.panel;
    ctx.beginPath();
    ctx.arc(x, y, isCurrent ? 7 : 2.5, 0, 7);
    ctx.fill();
    ctx.stroke();
    hits.unshift([x, y - 1, x, y + 1, { what: "upcall", step, time: step.time,
      text: `step ${step.n} of node ${step.node}` }]);
  }
}

function goToTime(time, node, subject, step = stepAt(time, node)) {
  if (step) go(step);
  else answer(`${subject} is at ${when(time)}.`, ...howToRecord(time));
}

/* A frame leads to the step that received it, or else to the one that sent it. */
function followSelection() {
  const event = selected;
  if (!isFollowing || !event) return;
  const step = event.step || event.what === "frame" && (RUN.steps.find((one) =>
    causesOf(one).includes(event)) || RUN.steps.find((one) => one.sent.includes(event.n)));
  if (event === wrongEvent) goToOpening();
  else if (step) go(step);
  else goToTime(event.what === "disk" ? event.end : event.time,
    event.nodes?.[0] ?? event.node?.id ?? null, "This event");
  selected = event;
}

/* ---- The panels ---------------------------------------------------------- */

function showPanel(name = tab) {
  const nodes = stateAfter(cursor.step);
  tab = name;
  for (const element of document.querySelectorAll("#tabs button")) {
    element.setAttribute("aria-selected", String(element.dataset.panel === tab));
    byId(element.dataset.panel).hidden = element.dataset.panel !== tab;
  }
  variableFilter.hidden = tab !== "variables";
  if (!byId("cluster").hidden) showCluster(nodes);
  if (tab === "variables") showVariables(nodes);
  if (tab === "coroutines") showCoroutines(nodes);
  if (tab === "side") paintList();
}

/* Goes to the last execution of a line up to the opening step. */
function goToLead(file, line) {
  const step = STEP_OF.get(RUN.open);
  whenRan(file, line, -1, true, { step, at: step.visits.length });
}

/* Text in which each FILE:LINE of the student's is a link. */
function withLinks(text) {
  return text.split(/(\S+\.[ch]:\d+)/).map((part, at) => {
    const [path, line] = part.split(":");
    const file = at % 2 && RUN.files.find((one) => one.path.endsWith(
      path.split("/").slice(-2).join("/")));
    return file ? link(`${file.name}:${line}`, () => goToLead(file, Number(line))) : part;
  });
}

function showLeads() {
  const section = (title, rows) => rows.length ? [make("h3", "", title), ...rows] : [];
  byId("leads").append(
    ...section("Lines to look at", RUN.leads.map((text) =>
      make("p", "", ...withLinks(text)))),
    ...section("History", DATA.history.map(([time, node, text], at) => make("p", "",
      link(when(time), () => goToTime(time, node, "This event", STEP_OF.get(RUN.links[at]))),
      `  ${text}`))),
    byId("why"));
}

/* ---- The beginning ------------------------------------------------------- */

function goToOpening() {
  const open = STEP_OF.get(RUN.open), culprit = DATA.wrong?.node ?? null;
  const waiter = RUN.why === "waits" && waitersOf(stateAfter(open), culprit)
    .find((one) => STEP_OF.has(one.step));
  if (waiter) {
    goToWaiter(waiter);
    return;
  }
  const withCode = RUN.steps.slice(0, open.index + 1).filter((one) => one.visits.length);
  const node = ["wrong", "answer", "event"].includes(RUN.why) ? open.node : culprit;
  const step = open.crashed ? open
    : withCode.findLast((one) => one.node === node) || withCode.at(-1) || open;
  go(step, step.crashed ? step.visits.length - 1 : undefined);
  const name = { wrong: "the first wrong event", answer: "the answer that failed the test",
    event: "the event that the failure is about", asked: "the time that you asked for",
  }[RUN.why] || "the end of the test";
  if (cursor.at >= 0 && turnOf(step, step.visits[cursor.at])[2])
    byId("answer").replaceChildren("Click a blue value, a line number, or ",
      link("this coroutine's previous turn", () => followTurn(-1)), ".");
  byId("answer").prepend(step === open ? `This is ${name}. `
    : `This is your last code before ${name} (step ${open.n}). `);
}

const DEBUGGER_KEYS = {
  "ArrowUp": (event) => stepBy(-1, event.shiftKey || undefined),
  "ArrowDown": (event) => stepBy(1, event.shiftKey || undefined),
  "k": () => lineBy(-1), "j": () => lineBy(1),
  ",": () => followTurn(-1), ".": () => followTurn(1),
  "<": () => whenRan(cursor.file, cursor.line, -1),
  ">": () => whenRan(cursor.file, cursor.line, 1),
  "[": () => browse(cursor.file, Math.max(1, cursor.line - 1)),
  "]": () => browse(cursor.file, Math.min(cursor.file.lines.length - 1, cursor.line + 1)),
  "u": () => {
    const caller = cursor.at < 0 ? -1 : callerOf(cursor.step, cursor.at);
    if (caller >= 0) go(cursor.step, caller);
    else answer("The kit or another lab called this function.");
  },
  "v": () => source.querySelector(".here button.value")?.focus(),
  "f": () => byId("functions").focus(), "Backspace": undo,
  "1": () => showPanel("variables"), "2": () => showPanel("coroutines"),
  "3": () => showPanel("leads"), "4": () => showPanel("side"),
};

/* Returns whether the key is the debugger's. */
function takeDebuggerKey(event) {
  if (event.target === variableFilter) return true;
  if (event.key === "/") byId("tools").classList.add("open");
  const act = DEBUGGER_KEYS[event.key];
  if (!act || event.target === list && event.key.startsWith("Arrow")) return false;
  event.preventDefault();
  act(event);
  return true;
}

/* Moves the timeline's parts to make room. */
function layOutDebugger() {
  learnSteps();
  stage.prepend(byId("tools"));
  stage.append(byId("cluster"));
  byId("panels").append(byId("side"));
  byId("wrong").after(button("Filters", () => byId("tools").classList.toggle("open")));
  byId("cluster").hidden = !RUN.steps.some((step) =>
    [...step.before, ...step.after].some(([what]) => what === "raft"));
  if (DATA.wrong) byId("head").append(make("p", "", DATA.test.observed));
  showLeads();
  const functions = byId("functions");
  functions.append(new Option("Go to function…", ""));
  for (const file of RUN.files) {
    const group = make("optgroup", "", ...RUN.functions.flatMap((fn, number) =>
      fn.file === file ? [new Option(fn.name, number)] : []));
    group.label = file.name;
    if (group.children.length) functions.append(group);
  }
  functions.onchange = () => {
    const fn = RUN.functions[functions.value];
    if (fn) whenRan(fn.file, fn.first, -1, true);
    functions.value = "";
    source.focus();
  };
}

function startDebugger() {
  byId("step-back").onclick = () => stepBy(-1);
  byId("step-on").onclick = () => stepBy(1);
  byId("turn-back").onclick = () => followTurn(-1);
  byId("turn-on").onclick = () => followTurn(1);
  byId("undo").onclick = undo;
  variableFilter.oninput = () => showPanel();
  for (const element of document.querySelectorAll("#tabs button"))
    element.onclick = () => showPanel(element.dataset.panel);
  if (RUN.why === "waits") tab = "coroutines";
  else if (RUN.leads.length || DATA.history.length) tab = "leads";
  goToOpening();
  visited.length = 0;
  byId("undo").disabled = true;
  isFollowing = true;
}
