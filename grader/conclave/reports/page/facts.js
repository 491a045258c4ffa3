/*
 * facts.js - beside and below the lanes: each node's log, the keys, the lab's own
 * tables, the arrows' legend, the curves of throughput and latency, and the story.
 */
"use strict";

const LOG_ROOM = 5;        /* entries of each node */
const KEPT_CURVE = 4000;
const strips = document.querySelector("#strips canvas");
let curve = [];            /* {time, writes, took, median, slowest} */

/* ---- Logs --------------------------------------------------------------- */

/* DATA.tails: for each node its id, how far it is committed, and its last
 * entries: [index, term, in words]. Within a group, an index keeps its column. */
function showLogs() {
  const parent = document.getElementById("logs");
  const endOf = ({ entries }) =>
    entries.length ? entries[entries.length - 1][0] : 0;
  parent.replaceChildren(make("p", "", "latest log entries, by term"),
    make("p", "", "solid: committed"));
  for (const { id, group, commit, entries } of DATA.tails) {
    const row = make("div", "");
    row.dataset.node = id;
    const end = endOf({ entries });
    const last = Math.max(...DATA.tails.filter((one) => one.group === group)
      .map(endOf));
    const first = Math.max(1, last - LOG_ROOM + 1);
    if (end < first) row.append(make("em", "", end ? `ends at entry ${end}, `
      + `${(last - end).toLocaleString("en")} behind` : "empty"));
    for (let index = first; index < first + LOG_ROOM && end >= first; index++) {
      const entry = entries.find((one) => one[0] === index);
      const box = entry ? entryBox(index, entry[1], index <= commit, String(entry[1]),
        make("small", "", entry[2] || "no-op")) : make("span", "none");
      if (entry) box.title += `: ${entry[2] || "a leader's no-op"}`;
      row.append(box);
    }
    parent.append(row);
  }
  placeLanes();
  fitLogBoxes();
}

/* Shortens each box's text until it fits; the box's tooltip has all of it. */
function fitLogBoxes() {
  for (const small of document.querySelectorAll("#logs span small")) {
    const box = small.parentElement;
    const full = small.dataset.full || (small.dataset.full = small.textContent);
    const overflows = () => small.scrollWidth > small.clientWidth
      || box.scrollHeight > box.clientHeight;
    small.textContent = full;
    for (let length = Math.min(full.length - 1, 20); length > 0 && overflows();
      length -= 2) small.textContent = `${full.slice(0, length).trimEnd()}…`;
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
};
const listedKinds = new Set();

/* Adds the message types that have appeared for the first time. */
function showArrows(frames) {
  const parent = document.getElementById("arrows");
  const add = (text, title, ...paths) => {
    const item = make("span", "", picture(...paths), text);
    item.setAttribute("role", "listitem");
    item.title = title;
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
  for (const [time, writes, took, median, slowest] of rows)
    curve.push({ time, writes, took, median, slowest });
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
    lines.filter(([name]) => inSight.some((one) => one[name] !== null))
      .forEach(([, paintName, , meaning], at) => {
        ctx.fillStyle = colour[paintName];
        ctx.font = SMALL;
        ctx.fillText(meaning, right + 8, top + 11 + at * 15);
      });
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
  strip(0, "writes/s", "", [["writes", "leader", 2.5, "entries committed"]]);
  strip(half, "latency", " ms", [["took", "accent", 2.5, "reads"],
    ["median", "side1", 2, "writes: median"],
    ["slowest", "bad", 1.5, "writes: 99th percentile"]]);
}
