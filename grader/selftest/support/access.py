"""Checks the open page of a Browser against WCAG 2.1 AA."""

import json
import unittest

from paths import ROOT

AXE = ROOT / "build/javascript/node_modules/axe-core/axe.min.js"
_CODES = {"Enter": 13, "Tab": 9, "Escape": 27, " ": 32}
_AXE_RUN = """axe.run(%r, {resultTypes: ["violations"], iframes: false,
    runOnly: ["wcag2a", "wcag2aa", "wcag21a", "wcag21aa"]})
  .then(({violations}) => violations.flatMap(({id, nodes}) => nodes.slice(0, 5)
    .map((node) => `${id} at ${node.target}: ${node.failureSummary}`)))"""
_COLORS = """
  const mixer = new OffscreenCanvas(1, 1)
    .getContext("2d", {willReadFrequently: true});
  const blends = {};
  const blend = (layers) => blends[layers] ??= paintLayers(layers);
  const paintLayers = (layers) => {
    for (const [color, alpha] of [["white", 1], ...layers]) {
      Object.assign(mixer, {fillStyle: color, globalAlpha: alpha});
      mixer.fillRect(0, 0, 1, 1);
    }
    return [...mixer.getImageData(0, 0, 1, 1).data.slice(0, 3)];
  };
  const luminance = (rgb) => rgb.map((value) => value / 255)
    .map((c) => c <= .04045 ? c / 12.92 : ((c + .055) / 1.055) ** 2.4)
    .reduce((sum, c, at) => sum + c * [.2126, .7152, .0722][at], 0);
  const contrast = (below, top) => {
    const both = [blend(below), blend([...below, top])].map(luminance);
    return (Math.max(...both) + .05) / (Math.min(...both) + .05);
  };
"""
# Each text and arrow, on the page's background and the rectangles below it.
_SVG_PAIRS = "(() => {" + _COLORS + """
  const up = (at) => at ? [...up(at.parentElement), at] : [];
  const layer = (element, property) => [getComputedStyle(element)[property],
    up(element).reduce((all, at) => all * getComputedStyle(at).opacity, 1)];
  const pairs = [];
  for (const svg of document.querySelectorAll("svg")) {
    if (!svg.checkVisibility()) continue;
    const page = up(svg).map((element) => layer(element, "backgroundColor"));
    const rects = [];
    for (const shape of svg.querySelectorAll(
        "rect, text, path.arrow, path.cut")) {
      const box = shape.getBoundingClientRect();
      const x = box.x + box.width / 2, y = box.y + box.height / 2;
      const name = `${shape.parentElement.classList} > ${shape.classList}`;
      if (shape.matches("rect")) rects.push([box, layer(shape, "fill")]);
      else if (shape.matches("path"))
        pairs.push([name, contrast(page, layer(shape, "stroke")), 3]);
      else if (shape.textContent) {
        const below = rects.filter(([{left, right, top, bottom}]) =>
          left < x && x < right && top < y && y < bottom).map((one) => one[1]);
        if (getComputedStyle(shape).stroke !== "none")
          below.push(layer(shape, "stroke"));
        pairs.push([name, contrast([...page, ...below], layer(shape, "fill")),
                    4.5]);
      }
    }
  }
  return pairs;
})()"""
# Each text that a script paints, on the commonest color behind it, and each
# kind of arrow.
_CANVAS_PAIRS = "((paint) => {" + _COLORS + """
  const pairs = [], prototype = CanvasRenderingContext2D.prototype;
  const fillText = prototype.fillText;
  prototype.fillText = function (text, x, y) {
    const {a: scale} = this.getTransform(), counts = new Map();
    const {backgroundColor} = getComputedStyle(this.canvas.parentElement);
    const whole = this.measureText(text).width;
    const left = this.textAlign === "center" ? x - whole / 2 : x;
    const width = Math.min(whole, this.canvas.width / scale - left);
    const data = width >= 1 ? this.getImageData(
      left * scale, (y - 3) * scale, width * scale, 6 * scale).data : [];
    for (let at = 0; at < data.length; at += 4) {
      const color = data[at + 3] === 255 ? `rgb(${data.slice(at, at + 3)})`
        : backgroundColor;
      counts.set(color, (counts.get(color) ?? 0) + 1);
    }
    const [behind] = [...counts].sort((a, b) => b[1] - a[1])[0] ?? [];
    if (behind) pairs.push([`${text} in ${this.fillStyle} on ${behind}`,
      contrast([[behind, 1]], [this.fillStyle, this.globalAlpha]), 4.5]);
    fillText.call(this, text, x, y);
  };
  const stroke = prototype.stroke;
  const lane = getComputedStyle(document.body)
    .getPropertyValue("--lane-other");
  prototype.stroke = function (...paths) {
    if (paths.length) pairs.push([`arrows in ${this.strokeStyle}`,
      contrast([[lane, 1]], [this.strokeStyle, this.globalAlpha]), 3]);
    stroke.apply(this, paths);
  };
  paint();
  prototype.fillText = fillText;
  prototype.stroke = stroke;
  return pairs;
})"""
# The chart labels a message in the color of its type, and has bars for roles.
_CHART_PAIRS = "(() => {" + _COLORS + """
  const style = getComputedStyle(document.documentElement);
  const layer = (name) => [style.getPropertyValue(`--${name}`), 1];
  return [[4.5, "vote append snapshot alive m0 m1 m2 m3 m4 m5 m6 m7 m8 side0 "
    + "side1 side2 side3"], [3, "leader follower up down pause fault client"]]
    .flatMap(([least, names]) => names.split(" ").map((name) =>
      [name, contrast([layer("lane-other")], layer(name)), least]));
})()"""
_TEXT_SIZES = """[...document.body.querySelectorAll("*")].map((element) => {
  const hasText = [...element.childNodes].some((node) =>
    node.nodeType === Node.TEXT_NODE && node.data.trim());
  return [`${element.tagName}.${element.classList} `
    + element.textContent.slice(0, 30),
    hasText && element.checkVisibility() && (element.getScreenCTM?.().a ?? 1)
      * parseFloat(getComputedStyle(element).fontSize)];
}).filter(([, size]) => size)"""
_SEEN_ROWS = """((selector) => {
  const element = document.querySelector(selector);
  const {x, width, top, bottom, height} = element.getBoundingClientRect();
  let seen = 0;
  for (let y = top + .5; y < bottom; y++)
    seen += element.contains(document.elementFromPoint(x + width / 2, y));
  return [seen, height];
})"""
_FRAMES = """new Promise((done) => requestAnimationFrame(() =>
  requestAnimationFrame(() => requestAnimationFrame(done))))"""


def press(browser, *keys):
    """Unlike a script's events, these move the focus and press buttons."""
    for key in keys:
        text = {"Enter": "\r"}.get(key, key if len(key) == 1 else "")
        browser.do("Input.dispatchKeyEvent", type="keyDown", key=key,
                   text=text, windowsVirtualKeyCode=_CODES.get(key, 0))
        browser.do("Input.dispatchKeyEvent", type="keyUp", key=key,
                   windowsVirtualKeyCode=_CODES.get(key, 0))


def has_focus(browser, selector):
    return browser.run(
        f"document.activeElement.matches({json.dumps(selector)})")


def tab_to(browser, selector):
    """Returns how often Tab had to be pressed."""
    for count in range(80):
        if has_focus(browser, selector):
            return count
        press(browser, "Tab")
    raise AssertionError(f"Tab does not reach {selector}")


def spoken(browser):
    """The texts of the accessibility tree, one on each line."""
    return "\n".join(
        node.get("name", {}).get("value", "")
        for node in browser.do("Accessibility.getFullAXTree")["nodes"]
        if not node["ignored"] and node["role"]["value"] != "InlineTextBox")


def count_changes(browser, selector):
    """From now on, the page's variable `changes` counts the insertions into
    a live region. A screen reader announces each one."""
    browser.run(f"""window.changes = 0; new MutationObserver((records) =>
        changes += records.filter((one) => one.addedNodes.length).length)
        .observe(document.querySelector({selector!r}),
                 {{childList: true, subtree: true}})""")


def _themes(browser):
    for theme in "dark", "light":
        browser.dark(theme == "dark")
        browser.run(_FRAMES)
        yield theme


def low_contrast(browser, paint=None):
    """The pairs of colors inside the pictures that differ too little, in
    either theme. The function `paint` repaints the page's canvases."""
    found = set()
    for theme in _themes(browser):
        pairs = browser.run(
            f"{_CANVAS_PAIRS}({paint})" if paint else _SVG_PAIRS)
        assert pairs, "the page has no picture"
        if paint:
            pairs += browser.run(_CHART_PAIRS)
        found |= {f"{theme}: {name}: {ratio:.2f}"
                  for name, ratio, least in pairs if ratio < least}
    return sorted(found)


def zoom_faults(browser, width, height):
    """Zooming to 200% halves the window. That must enlarge each text by half
    or more. Nor may the page scroll sideways, down to 320 pixels."""
    before = browser.run("[innerWidth, innerHeight]")
    sizes, found = [], []
    for size in (width, height), (width // 2, height // 2), (320, 256):
        browser.size(*size)
        browser.run(_FRAMES)
        sizes.append(dict(browser.run(_TEXT_SIZES)))
        if browser.run("document.documentElement.scrollWidth") > size[0]:
            found.append(f"the page is wider than {size[0]} pixels")
    browser.size(*before)
    normal, zoomed, _ = sizes
    assert normal.keys() & zoomed.keys(), "the page has no text"
    return found + [f"{name}: {size:.1f} becomes {2 * zoomed[name]:.1f}"
                    for name, size in normal.items()
                    if 2 * zoomed.get(name, size) < 1.5 * size - .01]


def out_of_sight(browser, *selectors):
    """The elements that are cut off or covered in a laptop's short window, or
    at 200%. At least 80 pixels of the picture must be visible too."""
    before = browser.run("[innerWidth, innerHeight]")
    found = []
    for size in (1093, 520), (960, 490), (683, 384):
        browser.size(*size)
        browser.run(_FRAMES)
        for selector in (*selectors, "#picture"):
            seen, height = browser.run(f"{_SEEN_ROWS}({selector!r})")
            if seen < (80 if selector == "#picture" else height - 2):
                found.append(f"{size}: {seen} of {height} rows of {selector}")
    browser.size(*before)
    return found


def axe_violations(browser, selector="html"):
    """In either theme. Skips the test if axe-core is not installed."""
    if not AXE.exists():
        raise unittest.SkipTest(
            "axe-core is not installed: run `make javascript-tools`")
    if not browser.run("'axe' in window"):
        browser.run(AXE.read_text(encoding="utf-8") + ";0")
    return [f"{theme}: {violation}" for theme in _themes(browser)
            for violation in browser.run(_AXE_RUN % selector)]
