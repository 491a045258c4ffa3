"""Fetches the page whose link a server prints."""

import re
import urllib.request


def served_page(lines):
    """Reads the server's output up to its first link."""
    output = ""
    for line in lines:
        output += line
        if "http://" in line:
            break
    link = re.search(r"http://127\.0\.0\.1\S+", output)
    assert link, output
    with urllib.request.build_opener(
            urllib.request.ProxyHandler({})).open(link[0]) as page:
        return page.read().decode()
