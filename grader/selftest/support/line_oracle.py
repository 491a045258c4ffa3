"""Checks what `make learn` says about lines against gdb, which repeats the run
without the recorder."""

import collections
import json
import pathlib
import re
import subprocess
import tempfile

SCRIPT = pathlib.Path(__file__).with_name("gdb_lines.py")
_HEADING = re.compile(r"on node (\d+), call (\d+) of (\d+), at \S+ s"
                      r"(?: \((\d+) calls? elsewhere\))?")
_OTHER_CALL = re.compile(r"(?:on node (\d+), )?in call (\d+): ")
# A number, a truth value, an enumerator or an outcome.
_CLAIM = re.compile(r"(?:^|[:,] )([\w.*>\[\]-]+) (is|becomes) "
                    r"(?:\w+ \((-?\d+)\)|(-?\d+|true|false|[A-Z_]{5,}))"
                    r"(?=$|[,;])")


def _claims(recorded, heading, first, last):
    """Rows of a node, a call, a line, a name, a verb and a value."""
    for line in range(first + 1, last + 1):
        note = recorded["lines"].get(str(line), "")
        other = _OTHER_CALL.match(note)
        node = int(other and other[1] or heading[1])
        call = int(other[2] if other else heading[2])
        for name, verb, outcome, value in _CLAIM.findall(note):
            yield (node, call, line, name, verb, (outcome or value).replace(
                "UINT64_MAX", str(2**64 - 1)))


def _ask_gdb(command, functions):
    with tempfile.TemporaryDirectory() as directory:
        file = pathlib.Path(directory, "oracle.json")
        file.write_text(json.dumps({"functions": functions}))
        done = subprocess.run(
            ["gdb", "-nx", "-batch", "-x", SCRIPT, "--args", *command,
             f"copies={directory}"], text=True, capture_output=True, env={
                 "PATH": "/usr/bin:/bin", "DEBUGINFOD_URLS": "",
                 "ORACLE_FILE": str(file)})
        answer = json.loads(file.read_text())
    assert "seen" in answer, done.stderr
    return answer


def compare(command, run, files):
    """Returns the number of claims, and those that gdb contradicts. `files`
    has the annotations of `run`, which `command` replays."""
    functions, claims, counts = [], [], []
    for file in run["files"]:
        path = "/".join(pathlib.PurePath(file["path"]).parts[-2:])
        recorded = files[path]
        for first, last, text in recorded["functions"]:
            name, heading = text.partition("(")[0], _HEADING.search(text)
            own = list(_claims(recorded, heading, first, last)) \
                if heading else []
            names = collections.defaultdict(list)
            for _, _, line, expression, _, _ in own:
                names[line].append(expression)
            claims += [(name, *claim) for claim in own]
            if heading:
                counts += [(name, int(heading[1]), int(heading[3])), (
                    name, None, int(heading[3]) + int(heading[4] or 0))]
            elif "NEVER CALLED" in text:
                counts.append((name, None, 0))
            else:
                continue
            functions.append({
                "file": path, "name": name, "names": names,
                "calls": [(name, *claim[:2]) for claim in own]})
    answer = _ask_gdb(command, functions)
    true_counts = collections.Counter()
    for name, node, count in answer["counts"]:
        true_counts[name, node] = count
        true_counts[name, None] += count
    true_values = collections.defaultdict(set)
    for *place, when, values in answer["seen"]:
        for name, value in values.items():
            value = value.partition(" '")[0]  # gdb adds a byte's character.
            # A line may read a variable after it has called or waited.
            for verb in ("is", "becomes") if when == "after" else ("is",):
                true_values[(*place, name, verb)].add(value)
    wrong = [(*claim, true_counts[claim[:2]]) for claim in counts
             if true_counts[claim[:2]] != claim[2]]
    wrong += [(*claim, true_values[claim[:-1]]) for claim in claims
              if claim[-1] not in true_values[claim[:-1]]]
    return len(counts) + len(claims), wrong
