/*
 * legend.js - what the signs of the chart mean, and the keys.
 */
"use strict";

const SVG = "http://www.w3.org/2000/svg";
const legend = document.getElementById("legend");
const help = document.getElementById("help");

function toggleLegend() {
  legend.hidden = !legend.hidden;
  help.setAttribute("aria-expanded", String(!legend.hidden));
  (legend.hidden ? help : legend).focus();
}

/* A small picture of paths: [d, colour, width, dash, fill]. */
function picture(...paths) {
  const svg = document.createElementNS(SVG, "svg");
  svg.setAttribute("viewBox", "0 0 38 16");
  svg.setAttribute("aria-hidden", "true");
  for (const [d, paint, width, dash, fill] of paths) {
    const path = document.createElementNS(SVG, "path");
    path.setAttribute("d", d);
    path.style.stroke = width ? `var(--${paint})` : "none";
    path.style.strokeWidth = width;
    path.style.strokeDasharray = dash || "";
    path.style.fill = fill ? `var(--${paint})` : "none";
    svg.append(path);
  }
  return svg;
}

/* The keys: [their names, what they do]. The page's settings come first. */
function makeLegend(keys, ...settings) {
  help.onclick = toggleLegend;
  const items = (...pairs) => make("ul", "", ...pairs.map(([image, text]) =>
    make("li", "", image, make("span", "", text))));
  const bar = (paint, tall) => picture(
    [`M2 ${8 - tall / 2}h34v${tall}h-34z`, paint, 0, "", true]);
  const arrow = (width, dash) => picture(["M4 2L30 13", "append", width, dash],
    ["M33 14l-8 -.5l3 -5z", "append", 0, "", true]);
  const key = (names) => make("span", "", ...names.split(" ")
    .map((name) => make("kbd", "", name)));
  const close = button("Close", toggleLegend);
  close.style.float = "right";
  legend.append(close, ...settings,
    make("h2", "", "Keys"),
    items(...keys.map(([names, text]) => [key(names), text]),
      [key("?"), "show or hide this legend"]),
    make("h2", "", "Nodes"),
    items([bar("leader", 12), "leader"], [bar("candidate", 12), "candidate"],
      [bar("follower", 6), "follower, or running with no known role"],
      [picture(["M4 14l10-12M14 14l10-12M24 14l10-12", "down", 2]),
        "not running"],
      [picture(["M4 14l10-12M14 14l10-12M24 14l10-12", "pause", 2]), "paused"],
      [picture(["M12 2l12 12M24 2l-12 12", "bad", 2.5]), "killed or exited"],
      [picture(["M14 2l10 6l-10 6z", "good", 0, "", true]), "started"],
      [bar("side1", 4), "its side of a partition"]),
    make("h2", "", "Messages"),
    items([arrow(1.8), "request"], [arrow(0.9), "reply (thin line)"],
      [arrow(1.6, "4 3"), "duplicate"],
      [picture(["M4 2L20 9", "bad", 1.6], ["M17 6l6 6M23 6l-6 6", "bad", 2]),
        "lost"],
      [picture(["M4 2L20 9", "append", 1.6, "1 3"],
        ["M20 10m-3 0a3 3 0 1 0 6 0a3 3 0 1 0 -6 0", "dim", 1.3]),
      "still in flight at the end"],
      [bar("client", 10), "a client's command"],
      [picture(["M18 4v8M22 4v8M30 4v8", "dim", 1.5]), "a line of output"],
      [picture(["M19 1v14", "bad", 2.5]), "the failure"]),
    ...hasDisks ? [make("h2", "", "Disks"),
      items([picture(["M14 5v6M19 5v6M26 5v6", "disk", 1.5]),
        "a write, rename or other change"], [bar("disk", 10), "a sync"],
      [picture(["M12 2l12 12M24 2l-12 12", "bad", 2.5]),
        "a failure, or changes lost in a crash"])] : [],
    make("p", "quiet", "Roles and terms are inferred from the frames that a "
      + "node sent, not from the status that it reports."));
}
