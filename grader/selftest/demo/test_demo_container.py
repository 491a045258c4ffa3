"""Runs `grader/container demo` with a stand-in engine and a network namespace,
and checks that the host reaches the page and the client ports."""

import http.client
import os
import pathlib
import re
import socket
import subprocess
import tempfile
import unittest

import fake_engine
from conclave.common import ports
from conclave.processes import reaper
from paths import ROOT

SLOW = 2
TEXT_OFFSET = 100


def first_line(port, request):
    with socket.create_connection(("127.0.0.1", port), 120) as connection:
        connection.sendall(request)
        with connection.makefile("rb") as reply:
            return reply.readline()


class DemoInContainer(unittest.TestCase):
    def test_the_host_reaches_the_page_and_the_nodes(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        block = ports.claim(TEXT_OFFSET + 10)
        self.addCleanup(block.close)
        # The page's port is the one before the first node's.
        scratch, port = pathlib.Path(directory.name), block.ports[1]
        fake_engine.install(scratch, "engine")
        demo = subprocess.Popen(
            ["grader/container", "demo", f"PORT={port}", "NODES=3",
             f"DATA={scratch}/data"], cwd=ROOT, text=True,
            env={**os.environ, "CONCLAVE_CONTAINER": f"{scratch}/engine",
                 "ENGINE_KIND": "docker", "ENGINE_RUNS": "1", "MAKEFLAGS": "",
                 "ENGINE_LOG": f"{scratch}/log"},
            stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT, start_new_session=True)
        self.addCleanup(reaper.end_group, demo)
        demo.stdin.write("patience 180\nwait\nSET where inside\nGET where\n")
        demo.stdin.flush()
        output = ""
        for line in demo.stdout:
            output += line
            if "inside" in line and "SET" not in line:
                break
        if "no network namespace" in output:
            self.skipTest("network namespaces are not available")
        link = re.search(rf"http://127\.0\.0\.1:{port - 1}(/\S*)", output)
        self.assertTrue(link, output)

        page = http.client.HTTPConnection("127.0.0.1", port - 1, timeout=120)
        self.addCleanup(page.close)
        page.request("GET", link[1])
        self.assertEqual(page.getresponse().status, 200)
        for node in range(3):
            self.assertEqual(first_line(port + node, b"PING\r\n"),
                             b"+PONG\r\n")
            self.assertRegex(
                first_line(port + TEXT_OFFSET + node, b"get where\r\n"),
                b"^(VALUE|ERR_)")
        # Another address of the host does not lead to the demo.
        with self.assertRaises(ConnectionRefusedError):
            socket.create_connection(("127.0.0.3", port - 1))
        demo.communicate("quit\n")
        self.assertEqual(demo.returncode, 0)
