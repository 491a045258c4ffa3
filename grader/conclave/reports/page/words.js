/*
 * words.js - elements made, and events told: times, and all that is known of one.
 */
"use strict";

/* An element with a class, attributes and children (text or elements). */
function make(tag, name, ...children) {
  const element = document.createElement(tag);
  if (name) element.className = name;
  for (const child of children)
    if (child !== null && child !== undefined) element.append(child);
  return element;
}

function button(text, act) {
  const element = make("button", "", text);
  element.type = "button";
  element.addEventListener("click", act);
  return element;
}

/* A log entry's box, in the demo and in the debugger: colored by term, and solid if
 * the entry is committed. */
function entryBox(index, term, isCommitted, ...content) {
  const box = make("span", isCommitted ? "entry done" : "entry", ...content);
  box.style.setProperty("--c", `var(--term${BigInt(term) % 8n})`);
  box.title = `entry ${index} of term ${term}, `
    + (isCommitted ? "committed" : "not known to be committed");
  return box;
}

/* ---- Words ------------------------------------------------------------- */

/* A time, with as many digits as a scale (microseconds a step) needs. */
function timeText(us, step) {
  const inSeconds = endUs >= 10e6;
  const unit = inSeconds ? 1e6 : 1e3;
  const digits = Math.max(0, Math.ceil(-Math.log10(step / unit) - 1e-9));
  const number = (us / unit).toFixed(Math.min(digits, 6));
  return `${number} ${inSeconds ? "s" : "ms"}`;
}

/* A span of time: "12.3 ms". */
function spanText(us) {
  if (us < 1000) return `${Math.round(us)} µs`;
  if (us < 1e6) return `${(us / 1000).toPrecision(3)} ms`;
  return `${(us / 1e6).toPrecision(3)} s`;
}

/* ---- One event --------------------------------------------------------- */

function table(pairs) {
  const body = make("tbody", "");
  for (const [name, text] of pairs)
    body.append(make("tr", "", make("td", "", name), make("td", "", text)));
  return make("table", "", body);
}

const when = (time) => timeText(time, 1);

function fate(frame) {
  if (!frame.arrivals.length)
    return [frame.lost !== null ? `lost: ${frame.lost}`
      : "still in flight when the test ended", frame.lost !== null];
  const late = frame.arrivals.map((time) => spanText(time - frame.time));
  return [`arrives after ${late[0]}` + (late.length > 1
    ? `; again after ${late.slice(1).join(", ")}` : ""), false];
}

/* Everything about an event, as an element. */
function describe(event, isLong) {
  const what = make("div", "what");
  if (event.what === "frame") {
    const word = event.kind === KEEPALIVE ? event.type
      : `${event.method} ${event.type.toLowerCase()}`;
    what.append(make("h2", "", `${event.from} → ${event.to}  ${word}`));
    const [text, isLost] = fate(event);
    what.append(make("p", isLost ? "lost" : "quiet",
      `${when(event.time)}, ${text}`));
    what.append(table(Object.entries(event.fields)));
    if (isLong) what.append(related(event));
    else what.append(make("p", "quiet", `call ${event.call}`));
  } else if (event.what === "operation") {
    what.append(make("h2", "", `client → node ${event.nodes[0]}`),
      make("p", "mono", event.command));
    what.append(table([["sent", when(event.time)],
      ["answered", event.ended === null ? "never"
        : `${when(event.ended)}, after ${spanText(event.ended - event.time)}`],
      ...(event.reply ? [["reply", event.reply]] : [])]));
  } else if (event.what === "upcall") {
    what.append(make("h2", "", event.text), make("p", "quiet", when(event.time)));
  } else if (event.what === "band") {
    what.append(make("h2", "", event.text), make("p", "quiet",
      `${when(event.time)} to ${when(event.end)}`),
    make("p", "", `links: ${event.links.map((one) => one.join(" → "))
      .join(", ")}`));
  } else if (event.what === "role") {
    const { role, term, from, to, frame } = event.stretch;
    what.append(make("h2", "", `node ${event.node.id}: ${role}`
      + (term === null || role === "down" ? "" : `, term ${term}`)));
    what.append(make("p", "quiet", `${when(from)} to ${when(to)}`));
    if (frame !== null)
      what.append(make("p", "quiet", `inferred from frame ${frame}`));
  } else {
    const titles = { step: `step ${event.number}`, log: "output",
      life: "node", stream: "stream", disk: "disk",
      wrong: DATA.wrong && DATA.wrong.is_event ? "first wrong event"
        : "the test failed here" };
    what.append(make("h2", event.what === "wrong" ? "lost" : "",
      titles[event.what]), make("p", "", event.what === "wrong"
      ? DATA.wrong.text : event.text),
    make("p", "quiet", when(event.time)));
    if (isLong && event === wrongEvent && wrongFrame)
      what.append(make("div", "more",
        button("Show the frame", () => select(wrongFrame, true))));
  }
  return what;
}

/* Buttons to the other frames of a call. */
function related(frame) {
  const more = make("div", "more", make("span", "quiet",
    `call ${frame.call} · stream ${frame.stream} · frame ${frame.n}`));
  for (const other of frame.calls.slice(0, 12))
    if (other !== frame)
      more.append(button(`${other.type.toLowerCase()} at ${when(other.time)}`,
        () => select(other, true)));
  return more;
}
