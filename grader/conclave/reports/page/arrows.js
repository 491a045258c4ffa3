/*
 * arrows.js - paints messages. A lost one is cut short, a second delivery is
 * dashed. Of very many, those that would cover each other are painted once.
 */
"use strict";

/* The lines of a frame: [x1, y1, x2, y2, how it ends, dashed]. */
function linesOf(frame) {
  const from = PLACE.get(frame.from), to = PLACE.get(frame.to);
  if (from === undefined || to === undefined || from === to) return [];
  const isDown = to > from;
  const y1 = barY(from) + (isDown ? BAR_H + 1 : -1);
  const y2 = barY(to) + (isDown ? -1 : BAR_H + 1);
  const x1 = xOf(frame.time);
  if (!frame.arrivals.length) {
    const part = 0.42;
    const x2 = x1 + Math.min(usualUs * scale(), 60) * part;
    return [[x1, y1, x2, y1 + (y2 - y1) * part,
      frame.lost === null ? "open" : "lost", false]];
  }
  return frame.arrivals.map((time, copy) =>
    [x1, y1, xOf(time), y2, "head", copy > 0]);
}

class Strokes {
  /* Lines of one look, painted together. */
  constructor(paint, width, dash, alpha) {
    Object.assign(this, { paint, width, dash, alpha });
    this.paths = [];
    this.count = 0;
    this.heads = new Path2D();
  }

  line(x1, y1, x2, y2) {
    /* Many short paths are painted far faster than one long one. */
    if (this.count++ % LINES_A_PATH === 0) this.paths.push(new Path2D());
    const path = this.paths[this.paths.length - 1];
    path.moveTo(x1, y1);
    path.lineTo(x2, y2);
  }

  head(x1, y1, x2, y2, size) {
    const angle = Math.atan2(y2 - y1, x2 - x1);
    this.heads.moveTo(x2, y2);
    for (const turn of [2.75, -2.75])
      this.heads.lineTo(x2 + Math.cos(angle + turn) * size,
        y2 + Math.sin(angle + turn) * size);
    this.heads.closePath();
  }

  paintOn(ctx) {
    ctx.globalAlpha = this.alpha;
    ctx.strokeStyle = ctx.fillStyle = this.paint;
    ctx.lineWidth = this.width;
    ctx.setLineDash(this.dash);
    for (const path of this.paths) ctx.stroke(path);
    ctx.setLineDash([]);
    ctx.fill(this.heads);
    ctx.globalAlpha = 1;
    ctx.lineWidth = 1;
  }
}

/* Paints the arrows in sight; how many frames those are. */
function paintArrows(ctx) {
  const inSight = between(FRAMES, view.from, view.to).filter((frame) =>
    frame.shown && Math.max(frame.end, frame.time + usualUs) >= view.from);
  const isMany = inSight.length > MANY;
  const thin = isMany ? 0.7 : 1;
  const looks = new Map();
  const crosses = new Path2D(), rings = new Path2D();
  const arm = isMany ? 2 : 3.5; /* of a cross */
  const drawn = new Set();      /* what would be painted over itself */
  const labels = [];
  let wrongLine = null;
  for (const frame of inSight) {
    const isReply = frame.type !== "REQUEST";
    const isOn = frame === selected || frame === wrongFrame
      || (selected && selected.calls === frame.calls && frame.calls);
    for (const [x1, y1, x2, y2, ending, isDashed] of linesOf(frame)) {
      hits.push([x1, y1, x2, y2, frame]);
      if (isMany && !isOn) {
        const spot = `${y1}/${y2}/${Math.round(x1)}/${Math.round(x2)}`;
        if (drawn.has(spot)) continue;
        drawn.add(spot);
      }
      const paint = isOn && frame === wrongFrame ? "bad"
        : ending === "lost" ? "bad" : kindVariable(frame.kind);
      const key = `${paint}/${isReply}/${isDashed}/${isOn ? 1 : 0}`;
      let look = looks.get(key);
      if (!look) {
        look = new Strokes(colour[paint],
          (isOn ? 2.6 : isReply ? 1 : 1.5) * thin,
          isDashed ? [4, 3] : ending === "open" ? [1, 3] : [],
          isOn ? 1 : 0.85);
        looks.set(key, look);
      }
      look.line(x1, y1, x2, y2);
      if (ending === "head") {
        if (!isMany || isOn) look.head(x1, y1, x2, y2, isOn ? 9 : 6.5);
      } else if (ending === "lost") {
        addCross(crosses, x2, y2, arm);
      } else {
        rings.moveTo(x2 + 3, y2);
        rings.arc(x2, y2, 3, 0, 7);
      }
      if (frame === wrongFrame) wrongLine ??= [x1, y1, x2, y2];
      else if (!isDashed) labels.push([x1, y1, x2, y2, frame]);
    }
  }
  for (const [key, look] of looks) if (key.endsWith("/0")) look.paintOn(ctx);
  for (const [key, look] of looks) if (key.endsWith("/1")) look.paintOn(ctx);
  ctx.strokeStyle = colour.bad;
  ctx.lineWidth = isMany ? 1.2 : 2;
  ctx.stroke(crosses);
  ctx.strokeStyle = colour.dim;
  ctx.lineWidth = 1.2;
  ctx.stroke(rings);
  ctx.lineWidth = 1;
  const taken = barTexts.slice();
  if (wrongLine) taken.push(paintWrongLabel(ctx, wrongLine));
  if (inSight.length <= FEW) paintLabels(ctx, labels, taken);
  return inSight.length;
}

/* The wrong message always has a label. Returns the place that it takes. */
function paintWrongLabel(ctx, [x1, y1, x2, y2]) {
  const text = `wrong: ${wrongFrame.brief}`;
  ctx.font = "bold 14px system-ui, sans-serif";
  const width = ctx.measureText(text).width + 8;
  const x = Math.max(GUTTER, Math.min((x1 + x2) / 2 + 6, view.width - width));
  const y = y1 + Math.sign(y2 - y1) * Math.min(Math.abs(y2 - y1) / 2, 48);
  ctx.fillStyle = colour.bad;
  ctx.fillRect(x, y - 10, width, 20);
  ctx.fillStyle = colour.panel;
  ctx.fillText(text, x + 4, y + 0.5);
  return [x, y, width];
}

/* Words on arrows, as far as they leave each other room. */
function paintLabels(ctx, labels, taken) {
  const isOnBar = (y) => NODES.some((node, place) =>
    Math.abs(y - barY(place) - BAR_H / 2) < 17);
  ctx.font = SMALL;
  for (const [x1, y1, x2, y2, frame] of labels) {
    const width = ctx.measureText(frame.brief).width + 6;
    for (const part of [0.5, 0.36, 0.64, 0.24, 0.76]) {
      const middle = x1 + (x2 - x1) * part, y = y1 + (y2 - y1) * part;
      const x = middle + 3 + width > view.width ? middle - 3 - width : middle + 3;
      if (isOnBar(y)) continue;
      if (x < GUTTER || x + width > view.width) continue;
      if (taken.some((one) => x < one[0] + one[2] && x + width > one[0]
          && Math.abs(y - one[1]) < 14)) continue;
      taken.push([x, y, width]);
      ctx.fillStyle = colour.panel;
      ctx.fillRect(x, y - 7, width, 14);
      ctx.fillStyle = frame.arrivals.length || frame.lost === null
        ? colour[kindVariable(frame.kind)] : colour.bad;
      ctx.fillText(frame.brief, x + 3, y + 0.5);
      break;
    }
  }
}
