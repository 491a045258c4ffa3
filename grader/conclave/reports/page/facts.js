/*
 * facts.js - beside and below the lanes: each node's log, the keys, the lab's own
 * tables, the arrows' legend, the curves of throughput and latency, and the story.
 */
"use strict";

const LOG_ROOM = 4;        /* entries of each node */
const KEPT_CURVE = 4000;
const strips = document.querySelector("#strips canvas");
let curve = [];            /* {time, writes, took, median, slowest, entries} */

/* ---- Logs --------------------------------------------------------------- */

/* DATA.tails: for each node its id, how far it is committed, and its last
 * entries: [index, term, in words]. Within a group, an index keeps its column,
 * unless a log ends before the first column. The nodes answer at different times,
 * so the distance between two logs is not known. */
function showLogs() {
  const parent = document.getElementById("logs");
  const endOf = ({ entries }) =>
    entries.length ? entries[entries.length - 1][0] : 0;
  parent.replaceChildren(make("p", "", "latest log entries: #index, t = term"),
    make("p", "", "solid: committed"));
  for (const { id, group, commit, entries } of DATA.tails) {
    const row = make("div", "");
    row.dataset.node = id;
    const end = endOf({ entries });
    const last = Math.max(...DATA.tails.filter((one) => one.group === group)
      .map(endOf));
    const first = Math.max(1, (end > last - LOG_ROOM ? last : end) - LOG_ROOM + 1);
    if (!end) row.append(make("em", "", commit ? `snapshot up to #${commit}` : "empty"));
    for (let index = first; index <= end; index++) {
      const entry = entries.find((one) => one[0] === index);
      const box = entry ? entryBox(index, entry[1], index <= commit,
        `#${index} t${entry[1]}`, make("small", "", entry[2] || "no-op"))
        : make("span", "none");
      if (entry) box.title += `: ${entry[2] || "a leader's no-op"}`;
      row.append(box);
    }
    parent.append(row);
  }
  placeLanes();
  fitLogBoxes();
}

/* Shortens each box's text until it fits, a key before its value. The box's tooltip
 * has all of it. */
function fitLogBoxes() {
  for (const small of document.querySelectorAll("#logs span small")) {
    const box = small.parentElement;
    const full = small.dataset.full || (small.dataset.full = small.textContent);
    const overflows = () => small.scrollWidth > small.clientWidth
      || box.scrollHeight > box.clientHeight;
    small.textContent = full;
    const at = full.indexOf(" = ");
    for (let length = Math.min(at - 2, 10); length >= 0 && overflows(); length--)
      small.textContent = `${full.slice(0, length)}…${full.slice(at)}`;
    const rest = small.textContent;
    for (let length = Math.min(rest.length - 1, 24); length > 0 && overflows();
      length -= 2) small.textContent = `${rest.slice(0, length).trimEnd()}…`;
  }
}

/* ---- Keys --------------------------------------------------------------- */

const known = new Map();   /* a key's version the last time */

const tableRow = (tag, cells, kind = "") =>
  make("tr", kind, ...cells.map((text) => make(tag, "", text)));

/* DATA.keys: rows of key, value, version and, with several groups, the group. */
function showKeys() {
  const width = Math.max(0, ...DATA.keys.map((row) => row.length));
  const rows = DATA.keys.map((cells) => {
    const [key, , version] = cells;
    const isNew = known.has(key) && known.get(key) !== version;
    known.set(key, version);
    return tableRow("td", [...cells, ""].slice(0, width), isNew ? "new" : "");
  });
  document.querySelector("#keys table").replaceChildren(...rows.length
    ? [tableRow("th", ["key", "value", "version", "group"].slice(0, width)),
      ...rows] : []);
  if (known.size > 1000) known.clear();
  fitKeys();
}

/* The keys get the rows that the rest of their column leaves. */
function fitKeys() {
  const left = document.getElementById("left");
  const rows = [...document.querySelectorAll("#keys tr")];
  for (const row of rows) row.hidden = false;
  while (rows.length > 2 && left.scrollHeight > left.clientHeight)
    rows.pop().hidden = true;
}

/* ---- The lab's own tables ------------------------------------------------ */

/* DATA.panels: for each table, its header and then its rows. */
function showPanels() {
  document.getElementById("panels").replaceChildren(...DATA.panels.map(
    ([header, ...rows]) => make("table", "", tableRow("th", header),
      ...rows.map((cells) => {
        const row = tableRow("td", cells);
        row.lastChild.dataset.text = cells[cells.length - 1];
        return row;
      }))));
  fitKeys();
}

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
  Lanes: "checks that another node understands numbered transaction lanes",
  Kit: "asks which nodes understand the newest kinds of log entry",
};
/* Messages of the given code, and keepalives. */
const KIT_KINDS = ["PreVote", "History", "Recall", "TimeoutNow", "Release", "Lanes",
  "Kit", KEEPALIVE];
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
    add("request", "a filled dot in the ring", ...arrow("dim", 3.5));
    add("reply", "a hollow dot in the ring", ...arrow("dim", 1.2));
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
  if (!DATA.stories.length) return;
  parent.replaceChildren(make("h2", "", "Guided scenarios:"),
    ...DATA.stories.map((name, at) => {
      const element = make("button", "", name);
      element.type = "button";
      element.dataset.line = `story ${at + 1}`;
      return element;
    }));
}

function showStory() {
  const part = document.getElementById("story");
  const was = part.hidden;
  part.hidden = !DATA.story;
  if (DATA.story) {
    const { text, step, steps } = DATA.story;
    part.querySelector("p").textContent = text;
    part.querySelector("output").textContent = `${step} of ${steps}`;
  }
  if (was !== part.hidden) resize();
}

/* ---- Curves ------------------------------------------------------------- */

function takeCurves(rows, isAnew) {
  if (isAnew) curve = [];
  for (const [time, writes, took, median, slowest, entries] of rows)
    curve.push({ time, writes, took, median, slowest, entries });
  if (curve.length > KEPT_CURVE + 500) curve.splice(0, 500);
}

function measureStrips() {
  const box = strips.parentElement;
  strips.left = document.getElementById("stage").offsetLeft;
  prepare(strips, box.clientWidth, box.clientHeight);
}

/* A round number that is not below another: 1, 2 or 5 with noughts. */
function roundUp(value) {
  const power = Math.pow(10, Math.floor(Math.log10(Math.max(1, value))));
  return [1, 2, 5, 10].map((one) => one * power).find((one) => one >= value);
}

/* Both curves have the chart's time axis, so that a gap stands below its cause. */
function paintStrips() {
  const width = strips.parentElement.clientWidth;
  const height = strips.parentElement.clientHeight;
  const ctx = prepare(strips, width, height);
  const inSight = curve.filter((one) => one.time >= view.from - 1e6
    && one.time <= view.to + 1e6);
  const left = strips.left || 0, half = height / 2;
  const right = left + view.width;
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
        const value = one[name];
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
    /* The legend stands beside the curves, or above them if there are no logs. */
    const isBeside = width - right > 100;
    let x = isBeside ? right + 8 : left + 90, row = 0;
    ctx.font = SMALL.replace("14px", "12px");
    for (const [name, paintName, , meaning] of lines) {
      if (inSight.every((one) => one[name] === null)) continue;
      const long = ctx.measureText(meaning).width;
      if (isBeside && x + long > width) [x, row] = [right + 8, row + 1];
      ctx.fillStyle = colour[paintName];
      ctx.fillText(meaning, x, top + 9 + row * 14);
      x += long + 14;
    }
    const now = inSight.length ? inSight[inSight.length - 1][lines[0][0]] : null;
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
  strip(0, "writes/s", "", [["writes", "leader", 2.5, "acknowledged to the demo's clients"],
    ["entries", "dim", 1, "entries committed"]]);
  strip(half, "latency", " ms", [["took", "accent", 2.5, `reads (${DATA.cluster?.probe[0]})`],
    ["median", "side1", 2, "writes: median"],
    ["slowest", "bad", 1.5, "writes: 99th percentile"]]);
}
