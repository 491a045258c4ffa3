/*
 * timeline.js - the chart and the list of events of a test's page, as one module.
 * The included scripts share its scope; timeline.d.ts describes its interface.
 */
import { guardFocus, hasShortcuts, shortcutSwitch } from "./access.js";
import { drawContradiction } from "./contradiction.js";
import { spanAround } from "./focus.js";
import { keepPlace } from "./place.js";

// @include model.js
// @include words.js
// @include geometry.js
// @include lanes.js
// @include arrows.js
// @include chart.js
// @include view.js
// @include list.js
// @include legend.js
// @include test.js

export { DATA, FRAMES, NODES, button, entryBox, make, paintList, start, when };

export const timeline = {
  frames: FRAMES, view, paint, select, setView, xOf, diskY,
  get boxes() { return boxes; },
  get wrongEvent() { return wrongEvent; },

  highlight(event) {
    selected = event;
    ask();
  },

  reveal(time, node) {
    const top = laneY(PLACE.get(node));
    const span = view.to - view.from, from = Math.max(-span / 20, time - span * 0.7);
    if (time < view.from || time > view.to) setView(from, from + span);
    if (top < scroll.scrollTop || top + view.laneH > scroll.scrollTop + scroll.clientHeight)
      scroll.scrollTop = top + view.laneH - scroll.clientHeight;
    ask();
  },

  paintDot(ctx, node, event, isLarge) {
    if (event.time < view.from || event.time > view.to) return;
    const x = xOf(event.time), y = barY(PLACE.get(node)) + (isLarge ? BAR_H / 2 : BAR_H + 3);
    ctx.fillStyle = isLarge ? colour.accent : colour.ink;
    ctx.strokeStyle = colour.panel;
    ctx.beginPath();
    ctx.arc(x, y, isLarge ? 7 : 2.5, 0, 7);
    ctx.fill();
    ctx.stroke();
    hits.unshift([x, y - 1, x, y + 1, event]);
  },
};
