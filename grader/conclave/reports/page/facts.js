/*
 * facts.js - the legend of the arrows, the scenarios, and the curves below the chart.
 */
"use strict";

const KEPT_CURVE = 4000;
const strips = document.querySelector("#strips canvas");
let curve = [];            /* {time, writes, median, slowest, entries} */
let ownCurves = null;      /* a lab's latest [quantity, [[name, color, value], ...]] */
/* The colors of a lab's tags, as in live.css. */
const PAINTS = { blue: "accent", green: "good", red: "bad", gray: "dim", amber: "vote",
  purple: "snapshot" };

/* ---- The legend of the arrows -------------------------------------------- */

const PURPOSES = {
  AppendEntries: "log entries, or a heartbeat",
  RequestVote: "a candidate asks for a vote",
  InstallSnapshot: "a snapshot for a follower that is far behind",
  PreVote: "asks whether an election could succeed; a leader uses it to check "
    + "that a majority still answers",
  History: "compares a node's history with the leader's",
  Recall: "a starting node asks what it has acknowledged before",
  TimeoutNow: "a stopping leader asks a follower to take over",
  Release: "a stopping leader gives up its lease",
  Propose: "asks another group to commit an entry",
  Inquire: "asks whether a coordinator still claims a transaction",
};
/* Messages of the given code, and keepalives. */
const KIT_KINDS = ["PreVote", "History", "Recall", "TimeoutNow", "Release", KEEPALIVE];
const listedKinds = new Set();

function showKitMessages(isShown) {
  FILTER.hidden = new Set(isShown ? [] : KIT_KINDS);
  applyFilter();
  for (const item of document.getElementById("arrows").children)
    item.hidden = FILTER.hidden.has(item.textContent);
}

/* Adds the message types that have appeared for the first time. */
function showArrows(frames) {
  const parent = document.getElementById("arrows");
  const add = (text, title, ...paths) => {
    const item = make("span", "", picture(...paths), text);
    item.setAttribute("role", "listitem");
    item.title = title;
    item.hidden = FILTER.hidden.has(text);
    parent.append(item);
  };
  const arrow = (paint, width) => [["M2 8H28", paint, width],
    ["M37 8l-10 -5v10z", paint, 0, "", true]];
  if (!parent.childElementCount) {
    add("request", "a thick arrow", ...arrow("dim", 3.5));
    add("reply", "a thin arrow", ...arrow("dim", 1.2));
    add("lost", "the message did not arrive", ["M2 8H24", "bad", 2],
      ["M24 3l10 10M34 3l-10 10", "bad", 2.5]);
  }
  for (const { kind } of frames) {
    if (kind === KEEPALIVE || listedKinds.has(kind)) continue;
    listedKinds.add(kind);
    add(kind, PURPOSES[kind] || "", ...arrow(kindVariable(kind), 3.5));
  }
}

/* ---- Stories ------------------------------------------------------------ */

function showStories() {
  const parent = document.getElementById("stories");
  parent.parentElement.hidden = !DATA.stories.length;
  parent.replaceChildren(
    ...DATA.stories.map((name, at) => {
      const element = make("button", "", name);
      element.type = "button";
      element.dataset.line = `story ${at + 1}`;
      return element;
    }));
}

let shownStep = 0; /* A quick preparation, step 0, may never be told. */

function showStory() {
  const part = document.getElementById("story");
  const was = part.hidden;
  part.hidden = !DATA.story;
  if (DATA.story) {
    const { text, step, steps } = DATA.story;
    part.querySelector("p").textContent = text;
    part.querySelector("output").textContent = `${step} of ${steps}`;
    setDisabled(part.querySelector("button"), Boolean(DATA.story.is_running));
    /* A scenario starts on the picture, unless it names the tab that it speaks of. */
    if (DATA.story.tab) showTabOfStory(DATA.story.tab);
    else if (was || step === 0 || step < shownStep) showTabOfStory(firstTab());
    shownStep = step;
    isBack = false; /* A caption speaks of the latest events. */
    followedLeft = 0;
  }
  if (was !== part.hidden) resize();
}

/* ---- Curves ------------------------------------------------------------- */

function takeCurves(rows, isAnew) {
  if (isAnew) curve = [];
  for (const [time, writes, , median, slowest, entries, own] of rows) {
    const values = Object.fromEntries((own?.[1] ?? []).map(([name, , value]) => [name, value]));
    curve.push({ time, writes, median, slowest, entries, ...values });
    if (own?.[1].length) ownCurves = own;
  }
  const box = strips.parentElement;
  if (ownCurves && !box.classList.contains("own")) {
    box.classList.add("own");
    resize();
  }
  if (curve.length > KEPT_CURVE + 500) curve.splice(0, 500);
}

function measureStrips() {
  const box = strips.parentElement;
  strips.left = document.getElementById("stage").offsetLeft;
  prepare(strips, box.clientWidth, box.clientHeight);
}

/* Both curves have the chart's time axis, so that a gap stands below its cause. */
function paintStrips() {
  const width = strips.parentElement.clientWidth;
  const height = strips.parentElement.clientHeight;
  const ctx = prepare(strips, width, height);
  const inSight = curve.filter((one) => one.time >= view.from - 1e6
    && one.time <= view.to + 1e6);
  const ownColors = [...new Set(ownCurves?.[1].map(([, color]) => color))];
  const left = strips.left || 0, half = height / (ownColors.length || 2);
  const spoken = [];
  const strip = (top, title, unit, lines) => {
    const most = roundUp(Math.max(1, ...lines.flatMap(([name]) =>
      inSight.map((one) => one[name] || 0))));
    const y = (value) => top + half - 5 - value / most * (half - 12);
    ctx.strokeStyle = colour.line;
    ctx.strokeRect(left, top + 0.5, view.width, half);
    ctx.save();
    ctx.beginPath();
    ctx.rect(left, top, view.width, half);
    ctx.clip();
    for (const [name, paintName, thick] of lines) {
      ctx.strokeStyle = colour[paintName];
      ctx.lineWidth = thick;
      ctx.beginPath();
      let isOn = false;
      for (const one of inSight) {
        const value = one[name] ?? null;
        if (value === null) isOn = false;
        else {
          const x = left + xOf(one.time);
          if (isOn) ctx.lineTo(x, y(value));
          else ctx.moveTo(x, y(value));
          isOn = true;
        }
      }
      ctx.stroke();
    }
    ctx.restore();
    ctx.fillStyle = colour.panel;
    ctx.fillRect(0, top, left, half);
    let x = left + 90;
    ctx.font = SMALL;
    for (const [name, paintName, , meaning] of lines) {
      if (inSight.every((one) => one[name] === null)) continue;
      const long = ctx.measureText(meaning).width;
      ctx.fillStyle = colour[paintName];
      ctx.fillText(fitText(ctx, meaning, strips.clientWidth - x), x, top + 9);
      x += long + 14;
    }
    const now = inSight[inSight.length - 1]?.[lines[0][0]] ?? null;
    spoken.push(`${title}: ${now === null ? "none" : now + unit}`);
    ctx.fillStyle = colour.dim;
    ctx.font = SMALL;
    ctx.fillText(fitText(ctx, title, left - 12), 10, top + half / 2 - 9);
    ctx.fillStyle = colour[lines[0][1]];
    ctx.font = `700 ${FONT}`;
    ctx.fillText(now === null ? "none" : `${now.toLocaleString("en")}${unit}`,
      10, top + half / 2 + 9);
    ctx.fillStyle = colour.dim;
    ctx.font = SMALL;
    ctx.fillText(most.toLocaleString("en") + unit, left + 6, top + 10);
  };
  if (ownCurves) {
    /* Each color has its own scale, so that a large value cannot flatten a small one. */
    ownColors.forEach((color, at) => {
      const own = ownCurves[1].filter((one) => one[1] === color);
      strip(at * half, ownCurves[0], "", own.map(([name], place) =>
        [name, PAINTS[color], place ? 1.5 : 2.5, `${name}: ${inSight.at(-1)?.[name] ?? "none"}`]));
    });
  } else {
    strip(0, "writes/s", "", [["writes", "good", 2.5, "acknowledged to the demo's clients"],
      ["entries", "dim", 1, "entries committed"]]);
    strip(half, "latency", " ms", [["median", "accent", 2.5, "the load's writes: median"],
      ["slowest", "bad", 1.5, "99th percentile"]]);
  }
  strips.ariaLabel = spoken.join(", ");
}
