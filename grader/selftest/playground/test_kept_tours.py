"""Tours are recorded and drawn once for the same inputs."""

import pathlib
import tempfile
import unittest
from unittest import mock

from conclave.course import inputs
from conclave.playground import tours
from manual import __main__ as make_docs
from packing import tour_pages

PICTURE = "grader/conclave/picture/picture.py"


class KeptTours(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.addCleanup(mock.patch.stopall)
        self.top = pathlib.Path(directory.name)
        mock.patch.dict("os.environ", BUILD="build").start()
        mock.patch.object(tour_pages, "ROOT", self.top).start()
        mock.patch.object(make_docs.blocks, "ROOT", self.top).start()
        self.edit(PICTURE)

    def edit(self, name):
        (self.top / name).parent.mkdir(parents=True, exist_ok=True)
        with open(self.top / name, "a") as file:
            file.write("more\n")

    def drawn(self, absent=(), started_ns=2 ** 63):
        """How many pages one package draws."""
        def page(name, has_lab):
            return f"{name} {has_lab} {(self.top / PICTURE).read_text()}"

        with mock.patch.object(tour_pages, "draw", wraps=page) as draw, \
                mock.patch.object(inputs, "STARTED_NS", started_ns):
            pages = tour_pages.pages(absent)
        self.assertEqual(pages["docs/tours/gossip.html"].content.decode(),
                         page("gossip", not absent))
        return draw.call_count

    def test_pages_are_drawn_again_only_after_a_change(self):
        self.assertEqual([self.drawn(), self.drawn(), self.drawn(["gossip"])],
                         [len(tours.TOURS), 0, 1])
        self.edit(PICTURE)
        self.assertEqual(self.drawn(), len(tours.TOURS))

    def test_pages_are_not_kept_if_the_code_changed_after_its_import(self):
        self.drawn(started_ns=0)
        self.assertEqual(self.drawn(), len(tours.TOURS))

    def test_pages_need_no_writable_build_directory(self):
        self.edit("build")
        self.assertEqual(self.drawn(), len(tours.TOURS))

    def test_recordings_follow_their_inputs_and_outputs(self):
        mock.patch.object(make_docs, "puzzles").start()
        mock.patch.object(make_docs, "film").start()
        mock.patch.object(tours, "generated").start()
        for name, records in ((PICTURE, True),
                              ("labs/1-rpc/README.md", False),
                              ("grader/classroom/cli.py", False),
                              ("solution/1-rpc/rpc.c", True),
                              ("grader/manual/film.scenario", True),
                              ("docs/images/tour-sync.svg", True)):
            self.edit(name)
            with mock.patch.object(make_docs, "Runner") as runner:
                make_docs._record_tours()
            self.assertEqual(runner.called, records, name)
