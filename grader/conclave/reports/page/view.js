/*
 * view.js - moves the view, keeps the selection, and answers the mouse over the
 * chart. A page's own script (test.js, live.js) defines paintAll(), revealRow()
 * and showDetail(), and starts everything.
 */
"use strict";

const LEAST_US = 20;      /* the shortest time that the chart can show */
const stage = document.getElementById("stage");
const tip = document.getElementById("tip");

/* ---- Painting, at most once a frame of the screen ----------------------- */

let asked = null; /* what the screen's next frame paints */

function ask(what = paintAll) {
  if (asked === null)
    requestAnimationFrame(() => {
      const act = asked;
      asked = null;
      act();
    });
  if (asked !== paintAll) asked = asked && asked !== what ? paintAll : what;
}

/* ---- The view ---------------------------------------------------------- */

const margin = () => isLive ? 0 : endUs * 0.01; /* beside all there is */

function setView(from, to) {
  const first = beginUs - margin(), last = endUs + margin();
  const span = Math.min(last - first, Math.max(LEAST_US, to - from));
  const middle = (from + to) / 2;
  view.from = Math.max(first, Math.min(last - span, middle - span / 2));
  view.to = view.from + span;
  view.follows = isLive && view.to >= last;
  ask();
}

const fit = () => setView(beginUs - margin(), endUs + margin());

/* Zooms by a factor around a time. */
function zoom(factor, around) {
  const at = around === undefined
    ? selected && selected.time >= view.from && selected.time <= view.to
      ? selected.time : (view.from + view.to) / 2
    : around;
  const span = Math.min(endUs - beginUs + 2 * margin(),
    Math.max(LEAST_US, (view.to - view.from) * factor));
  const part = (at - view.from) / (view.to - view.from);
  setView(at - part * span, at - part * span + span);
}

function pan(part) {
  const by = (view.to - view.from) * part;
  setView(view.from + by, view.to + by);
}

/* Moves just so far that a time is in sight. */
function reveal(time) {
  const span = view.to - view.from;
  if (time < view.from + span * 0.03 || time > view.to - span * 0.03)
    setView(time - span / 2, time + span / 2);
}

/* ---- The selection ----------------------------------------------------- */

function select(event, shouldReveal) {
  selected = event;
  if (event && shouldReveal && event.order !== undefined) reveal(event.time);
  if (event && event.shown) revealRow();
  showDetail();
  ask();
}

/* The next (1) or previous (-1) event that passes the filters. */
function step(way) {
  if (!shown.length) return;
  let at = selected ? shown.indexOf(selected) : -1;
  if (at < 0) {
    at = firstFrom(shown, selected ? selected.time : view.from);
    if (way > 0) at--;
  }
  at = Math.max(0, Math.min(shown.length - 1, at + way));
  select(shown[at], true);
}

/* Each node's role at a time, and the network's faults: the chart in words. */
function momentText(time) {
  const roles = NODES.map((node) => `node ${node.id} ${stateAt(node, time)}`);
  const faults = DATA.bands.filter(([began, ended]) => began <= time && time < ended)
    .map(([, , text]) => text);
  return `At this time: ${[roles.join(", "), ...faults].join("; ")}.`;
}

/* All that is known of the selected event. */
const selectionDetails = () =>
  [describe(selected, true), make("p", "spoken", momentText(selected.time))];

/* ---- Mouse ------------------------------------------------------------- */

function place(event) {
  const box = chart.getBoundingClientRect();
  return [event.clientX - box.left, event.clientY - box.top];
}

function showTip(event, what) {
  if (!what) {
    tip.hidden = true;
    return;
  }
  tip.replaceChildren(describe(what, false));
  tip.hidden = false;
  const box = stage.getBoundingClientRect();
  const x = event.clientX - box.left, y = event.clientY - box.top;
  const left = x + 16 + tip.offsetWidth > box.width
    ? x - 16 - tip.offsetWidth : x + 16;
  const top = y + 14 + tip.offsetHeight > box.height
    ? y - 14 - tip.offsetHeight : y + 14;
  tip.style.left = `${Math.max(4, left)}px`;
  tip.style.top = `${Math.max(4, top)}px`;
}

function listenToMouse() {
  let drag = null; /* {x, from, to, moved} */
  chart.addEventListener("wheel", (event) => {
    event.preventDefault();
    const [x] = place(event);
    const sideways = event.shiftKey ? event.deltaY : event.deltaX;
    const unit = event.deltaMode === 1 ? 20 : 1;
    if (Math.abs(sideways) > Math.abs(event.shiftKey ? 0 : event.deltaY))
      pan(sideways * unit / plotW());
    else
      zoom(Math.exp(Math.max(-120, Math.min(120, event.deltaY * unit))
        * 0.003), timeOf(Math.max(GUTTER, x)));
    tip.hidden = true;
  }, { passive: false });
  chart.addEventListener("pointerdown", (event) => {
    if (event.button !== 0) return;
    chart.setPointerCapture(event.pointerId);
    drag = { x: event.clientX, from: view.from, to: view.to, moved: false };
  });
  chart.addEventListener("pointermove", (event) => {
    const [x, y] = place(event);
    if (drag) {
      const by = (drag.x - event.clientX) / scale();
      if (drag.moved || Math.abs(drag.x - event.clientX) > 3) {
        drag.moved = true;
        chart.classList.add("drag");
        tip.hidden = true;
        setView(drag.from + by, drag.to + by);
      }
      return;
    }
    view.cursor = x >= GUTTER ? timeOf(x) : null;
    const what = under(x, y);
    chart.style.cursor = what ? "pointer" : "";
    showTip(event, what);
    ask(paintOver);
  });
  chart.addEventListener("pointerup", (event) => {
    const wasClick = drag && !drag.moved;
    drag = null;
    chart.classList.remove("drag");
    if (wasClick) select(under(...place(event)), false);
  });
  document.addEventListener("keydown", () => { tip.hidden = true; });
  chart.addEventListener("pointercancel", () => { drag = null; });
  chart.addEventListener("pointerleave", () => {
    tip.hidden = true;
    view.cursor = null;
    ask(paintOver);
  });
  chart.addEventListener("dblclick", (event) =>
    zoom(0.4, timeOf(place(event)[0])));
}
