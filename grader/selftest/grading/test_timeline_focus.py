"""A failed test's page opens with the last messages spread over the chart."""

import pathlib
import tempfile
import unittest

from browser import Browser
from conclave.reports import timeline
from made_results import made_result
from scenes import make_scene

SLOW = 2
# Columns of 4 pixels with a message in them, and whether the marker is drawn.
LOOK = """timeline.paint();
var { frames: all, view, xOf, boxes, wrongEvent } = timeline;
[new Set(all.filter((one) => one.time >= view.from
    && one.time <= view.to).map((one) => Math.floor(xOf(one.time) / 4))).size,
    boxes.some((box) => box[4] === wrongEvent)]"""


class Focus(unittest.TestCase):
    def test_a_long_silence_does_not_squeeze_the_messages(self):
        result = made_result("a/b", "", "A", "peer", "own", 1, 1, "",
                             status="failed", observed="no progress")
        with tempfile.TemporaryDirectory(prefix="cv-page-") as folder, \
                Browser() as browser:
            for frames, silence_s in (40, 0), (40, 600), (2000, 600):
                scene = make_scene(frames)
                if silence_s:
                    scene.record.violations.clear()
                    scene.end_us += silence_s * 1_000_000
                path = pathlib.Path(folder) / f"{frames}-{silence_s}.html"
                path.write_text(timeline.page(scene, result), encoding="utf-8")
                browser.open(path.as_uri())
                columns, is_marked = browser.run(LOOK)
                self.assertGreaterEqual(columns, 10, path.name)
                self.assertTrue(is_marked, path.name)
