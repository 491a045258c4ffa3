"""Compiles lab code with the recorder's probes. grader/sim/memcheck.mk runs

    python3 instrument.py OBJECT...

For each missing object, OBJECT.command has the words `COMPILER FLAGS... -c
SOURCE -o OBJECT`, each followed by NUL.

It compiles to unoptimized assembly, and inserts a probe at each line, memory
access, call and return (grader/sim/probes/entry.S). The sanitizers' probes
would not do, because they miss local variables and results.

The object gets a section that lists the probes which program.py must know:

    | address, 8 bytes | kind, 1 byte | name | NUL | ...

The kind is LINE, RESULT with the callee's name, or UNIT with the offset of the
file's debug information. This script imports nothing of the grader.
"""

from __future__ import annotations

import os
import re
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from typing import Iterator, NamedTuple, Sequence

SECTION = ".conclave_probes"
TYPE_PREFIX = "conclave_type_"  # of a variable that points to a symbol's type
ENTER, LINE, CALL, RESULT, RETURN = "E", "L", "C", "D", "Q"
READ, WRITE, ADDRESS, UNIT = "R", "W", "A", "U"
_REPEATED = 0x80  # PROBE_REPEATED
_INVARIANT = 0x80  # PROBE_INVARIANT
_SKIP = 7701  # a local label that inline assembly is unlikely to use
_IN_FRAME = re.compile(r"-?\d+\(%rbp\)|(sp|x29)(, #?-?\d+)?")

_FLAGS = ["-O0", "-gdwarf-4", "-g2", "-w", "-fPIC", "-fno-omit-frame-pointer",
          "-mno-omit-leaf-frame-pointer", "-fno-stack-protector",
          "-fno-stack-clash-protection", "-fno-jump-tables",
          "-U_FORTIFY_SOURCE", "-fno-builtin-memcpy", "-fno-builtin-memmove",
          "-fno-builtin-memset"]
# Options that only change how code is generated, and the exceptions.
_DROPPED = re.compile(r"-[OgfmWpM].*|--(coverage|param=.*)|--?save-temps.*")
_KEPT = re.compile(
    r"-f((un)?signed-.*|fp-contract=.*|wrapv|short-enums|pack-struct.*"
    r"|(no-)?common|.*-extensions|gnu89-inline|stack-reuse=none"
    r"|zero-init-padding-bits=.*)|-pthread|-Wno-error=.*")
_DROPPED_WITH_VALUE = ("--param", "-MT", "-MF")


class Probe(NamedTuple):
    kind: str
    size: int = 0
    operand: str = ""  # in memory; for CALL, the callee if it is known

    @property
    def code(self) -> int:
        return (ord(self.kind) | (_INVARIANT if self.is_invariant else 0)
                | self.size << 8)

    @property
    def is_invariant(self) -> bool:
        """Whether it reports the same each time within one call."""
        return self.kind == LINE \
            or self.kind == WRITE and bool(_IN_FRAME.fullmatch(self.operand))

    @property
    def entry(self) -> str:
        return "conclave_probe" + ("_invariant" if self.is_invariant else "")


class X86:
    """x86-64 in AT&T syntax."""

    comment = "#"
    _WIDTHS = {"b": 1, "w": 2, "l": 4, "q": 8, "ss": 4, "sd": 8}
    _MEMORY = re.compile(r"[^\s,*]*\([^)]*\)")
    _SIZED = re.compile(
        r"mov[sz]([bwl])[wlq]|cvtt?(s[sd])2\w+|cvtsi2s[sd]([lq])"
        r"|(?:mov|add|sub|mul|div|u?comi)(s[sd])"
        r"|(?:mov|add|sub|and|x?or|adc|sbb|inc|dec|neg|not|s[ah][lr]|ro[lr]"
        r"|cmp|test|i?mul|i?div|push)([bwlq])")

    def probes(self, name: str, operands: str) -> list[Probe]:
        """Those that precede an instruction. An unknown access is treated like
        a call, after which the recorder looks for changes."""
        found = self._MEMORY.search(operands)
        memory = found[0] if found and "@" not in operands \
            and "%fs:" not in operands else ""
        if name.startswith("ret"):
            return [Probe(RETURN, 0, "(%rsp)")]
        if name.startswith("call"):
            return [Probe(READ, 8, memory), Probe(CALL)] if memory else \
                [Probe(CALL, 0, operands.lstrip("*").partition("@")[0])]
        if name.startswith("rep"):
            string = re.search(r"(movs|stos)([bwlq])", name + operands)
            if string is None:
                return []
            size = self._WIDTHS[string[2]] | _REPEATED
            return ([Probe(READ, size, "(%rsi)")] if string[1] == "movs"
                    else []) + [Probe(WRITE, size, "(%rdi)")]
        if not memory or memory.startswith((".L", "%st")):
            return []
        if name.startswith("lea"):
            return ([Probe(ADDRESS, 0, memory)]
                    if memory.endswith("(%rbp)") else [])
        size = self._size(name)
        if not size:
            return [Probe(CALL)]
        if not operands.endswith(memory) \
                or re.match("cmp|test|push|i?mul|i?div", name):
            return [Probe(READ, size, memory)]
        return (([] if name.startswith(("mov", "set"))
                 else [Probe(READ, size, memory)])
                + [Probe(WRITE, size, memory)])

    def _size(self, name: str) -> int:
        sized = self._SIZED.fullmatch(name)
        if sized:
            return self._WIDTHS[sized[sized.lastindex or 0]]
        if re.fullmatch("mov([au]p[sd]|dq[au])", name):
            return 16
        return 4 if name == "movd" else int(name.startswith("set"))

    def call(self, probe: Probe, label: str) -> str:
        """A leaf function keeps its locals in 128 bytes below the stack."""
        address = ""
        if probe.kind in (READ, WRITE, ADDRESS, RETURN):
            address = f"leaq {probe.operand}, %rdi\n"
            if "(%rsp" in probe.operand:
                address += "leaq 136(%rdi), %rdi\n"
        call = (f"leaq -128(%rsp), %rsp\npushq %rdi\n{address}"
                f"pushq ${probe.code}\ncall {probe.entry}\n{label}")
        if probe.kind not in (READ, ADDRESS):
            return call
        saved = "conclave_saved_register(%rip)"
        return (f"movq %rcx, {saved}\n"
                f"movzbl conclave_is_recorded(%rip), %ecx\njrcxz {_SKIP}f\n"
                f"movq {saved}, %rcx\n{call}{_SKIP}: movq {saved}, %rcx\n")

    def instruction(self, name: str, operands: str) -> str:
        return f"{name} {operands}"


class Arm:
    """The same for ARM64."""

    comment = "//"
    _WIDTHS = {"b": 1, "h": 2, "w": 4, "s": 4, "x": 8, "d": 8, "q": 16}

    def probes(self, name: str, operands: str) -> list[Probe]:
        if name.startswith("ret"):
            return [Probe(RETURN, 0, "sp")]
        if name in ("bl", "blr"):
            return [Probe(CALL, 0, operands if name == "bl" else "")]
        local = re.fullmatch(r"x\d+, (sp|x29), #?(\d+)", operands)
        if local and name in ("add", "sub"):
            sign = "-" if name == "sub" else ""
            return [Probe(ADDRESS, 0, f"{local[1]}, {sign}{local[2]}")]
        memory = re.search(r" \[(.*)\]", operands)
        if memory is None or re.search(":got|:tls|x30", operands):
            return []
        access = re.fullmatch(r"(ld|st)(u?r|p)s?([bhw]?)", name)
        if access is None:
            return [Probe(CALL)]
        size = self._WIDTHS[access[3] or operands[0]] << (access[2] == "p")
        return [Probe(READ if access[1] == "ld" else WRITE, size, memory[1])]

    def call(self, probe: Probe, label: str) -> str:
        address = ""
        if probe.kind in (READ, WRITE, ADDRESS, RETURN):
            base, _, offset = probe.operand.partition(", ")
            if re.fullmatch(r"#?-?\d*", offset):
                address, offset = f"mov x30, {offset or 0}\n", "x30"
            address += f"add x0, {base}, {offset}\n"
            if base == "sp":
                address += "add x0, x0, 32\n"
        guard = ("adrp x30, conclave_is_recorded\n"
                 "ldrb w30, [x30, :lo12:conclave_is_recorded]\n"
                 f"cbz w30, {_SKIP}f\n"
                 if probe.kind in (READ, ADDRESS) else "")
        return (f"stp x0, x30, [sp, -32]!\n{guard}{address}"
                f"mov x30, {probe.code}\n"
                f"str x30, [sp, 16]\nbl {probe.entry}\n{label}"
                f"{_SKIP}: ldp x0, x30, [sp], 32\n")

    def instruction(self, name: str, operands: str) -> str:
        """The probes may put the target of a bit test beyond its 32 KiB."""
        opposite = {"tbz": "tbnz", "tbnz": "tbz"}.get(name)
        test, _, target = operands.rpartition(",")
        return f"{opposite} {test}, .+8\nb {target}" if opposite \
            else f"{name} {operands}"


_INSTRUCTION = re.compile(r"\s+([a-z]\S*)\s*(.*)")
_JUMP_TARGET = re.compile(r"\.L(BB\d+_)?\d+:")
_COMPARISON = re.compile(r"f?cm[pn]|te?st|u?comi")
_JUMPS = "jmp", "b", "nop"  # the last is a jump to the next instruction
_FUNCTION = re.compile(r"(?<=\.cfi_startproc\n).*?(?=\s\.cfi_endproc)", re.S)


class _Rewriter:
    """Adds the probes to one file."""

    def __init__(self, machine: X86 | Arm):
        self._machine = machine
        self.sites: list[str] = []

    def _call(self, probe: Probe) -> str:
        if probe.kind not in (LINE, RESULT):
            return self._machine.call(probe, "")
        label = f".Lprobe{len(self.sites)}"
        self.sites.append(
            f'.quad {label}\n.asciz "{probe.kind}{probe.operand}"\n')
        return self._machine.call(probe, f"{label}:\n")

    def function(self, found: re.Match[str]) -> str:
        lines = found[0].split("\n")
        start = _end_of_prologue(lines)
        return "\n".join([*lines[:start], self._call(Probe(ENTER)),
                          *self._body(lines[start:])]) if start else found[0]

    def _body(self, lines: Sequence[str]) -> Iterator[str]:
        place = probed = ""  # a file and a line
        seen: set[str] = set()
        is_located = is_inline = False
        shared = _shared_jumps(lines)
        for at, line in enumerate(lines):
            found = _INSTRUCTION.match(
                line.partition(self._machine.comment)[0])
            if line.startswith("\t.loc") and line.split()[0] == ".loc":
                place, is_located = " ".join(line.split()[1:3]), True
            elif _JUMP_TARGET.match(line):
                probed, is_located = "", False
            elif re.fullmatch(r"\s*(#|//)(NO_)?APP", line):
                is_inline = "NO_" not in line
            if found is None or is_inline:
                yield line
                continue
            name, operands = found[1], found[2].strip()
            probes = self._machine.probes(name, operands)
            # Glue has no line: after a label it inherits the one above, and a
            # jump may have that of an enclosing statement. At a return, the
            # frame is already the caller's.
            is_glue = not (is_located or probes) or at in shared \
                or name in _JUMPS and place in seen or name.startswith("ret")
            if place.endswith(" 0"):
                probes = [one for one in probes
                          if one.kind not in (READ, ADDRESS)]
            elif place != probed and not is_glue:
                yield self._call(Probe(LINE))
                seen.add(place)
                probed = place
            yield from map(self._call, probes)
            yield self._machine.instruction(name, operands)
            if probes and probes[-1].kind == CALL:
                yield self._call(probes[-1]._replace(kind=RESULT))


def _shared_jumps(lines: Sequence[str]) -> set[int]:
    """The positions of the jumps that may stand for several statements.

    gcc compiles `if (x) break; break;` to a comparison without a branch, and
    one jump. Its line is that of one statement, whichever of them runs.
    """
    labels = {line.partition(":")[0]: at for at, line in enumerate(lines)
              if _JUMP_TARGET.match(line)}
    code = [_INSTRUCTION.match(line) for line in lines]
    shared: set[int] = set()
    for at, first in enumerate(code, 1):
        if first is None or not _COMPARISON.match(first[1]):
            continue
        while at < len(code) and at not in shared:
            found = code[at]
            if found and found[1] not in _JUMPS:
                break
            shared.add(at)
            at = labels.get(found[2], at + 1) if found else at + 1
    return shared


def _end_of_prologue(lines: Sequence[str]) -> int:
    """The position after the instructions that store the arguments, or 0."""
    instructions = [at for at, line in enumerate(lines)
                    if _INSTRUCTION.match(line)]
    places = [at for at, line in enumerate(lines)
              if re.match(r"\s\.loc\s", line)
              and instructions and at > instructions[0]]
    if not places:
        return 0
    end = next((at for at in places if "prologue_end" in lines[at]), places[0])
    # A label here starts a loop, unless the prologue jumps to it.
    start = max(at for at in instructions if at < end) + 1
    for at in range(start, end):
        label = lines[at].partition(":")[0]
        if _JUMP_TARGET.match(lines[at]) \
                and not any(one.endswith(label) for one in lines[:start]):
            return at
    return end


def add_probes(assembly: str) -> str:
    rewriter = _Rewriter(X86() if "\tpushq\t%rbp" in assembly else Arm())
    code = _FUNCTION.sub(rewriter.function, assembly)
    code, units = re.subn(r"(?m)^\t\.section\t\.debug_info,.*\n",
                          r"\g<0>.Lprobed_unit:\n", code, count=1)
    return (f'{code}\n.section {SECTION},"",%progbits\n'
            + f'.quad .Lprobed_unit\n.asciz "{UNIT}"\n' * units
            + "".join(rewriter.sites))


def fixed_command(words: Sequence[str]) -> list[str]:
    """The compiler's command with our options instead of the user's."""
    return [word for before, word in zip(["", *words], words)
            if before not in _DROPPED_WITH_VALUE
            and word not in _DROPPED_WITH_VALUE
            and (_KEPT.fullmatch(word) or not _DROPPED.fullmatch(word))] \
        + _FLAGS


def _untyped_symbols(assembly: str, source: str) -> list[str]:
    """Those that a file uses, but that its debug information lacks."""
    used = re.findall(r"(?:\tbl\t|:got:|\tcallq?\t)(\w+)|[\t*](\w+)@GOT",
                      assembly)
    described = re.findall(r'\.(?:string|asciz)\t"(\w+)"',
                           assembly.partition("\t.debug_info")[2])
    with open(source, encoding="latin-1") as file:
        written = set(re.findall(r"\w+", file.read()))
    return sorted({a or b for a, b in used} & written - set(described))


def _compile(command: Sequence[str], source: str, target: str) -> str:
    """The debug information may lack an extern declaration, so a second pass
    defines a pointer to its type. If that fails, the page omits its values."""
    command = [*command, "-S", "-o", "-"]
    assembly = subprocess.check_output(
        [*command, "-MMD", "-MP", "-MT", target, "-MF", f"{target}.d.part",
         source], encoding="latin-1")
    if re.search(r"\tv\w+\t.*%[xyz]mm", assembly) \
            and "-mno-avx" not in command:  # probes save only SSE registers
        return _compile([*command[:-3], "-mno-avx"], source, target)
    symbols = _untyped_symbols(assembly, source)
    while symbols:
        done = subprocess.run(
            [*command, "-include", source, "-xc", "-"], capture_output=True,
            encoding="latin-1", input="".join(
                f"__attribute__((used)) static __typeof__({name}) "
                f"*{TYPE_PREFIX}{name};\n" for name in symbols))
        if done.returncode == 0:
            return done.stdout
        failed = set(map(int, re.findall(r"<stdin>:(\d+):", done.stderr)))
        rest = [name for line, name in enumerate(symbols, 1)
                if line not in failed]
        symbols = rest if rest != symbols else []
    return assembly


def _build(target: str) -> int:
    with open(f"{target}.command", "rb") as file:
        *command, _, source, _, _ = os.fsdecode(file.read()).split("\0")[:-1]
    try:
        assembly = _compile(fixed_command(command), source, target)
    except subprocess.CalledProcessError as error:
        return error.returncode
    assembler = [word for word in fixed_command(command)
                 if not word.startswith("-g")]
    status = subprocess.run(
        [*assembler, "-c", "-x", "assembler", "-", "-o", f"{target}.part"],
        input=add_probes(assembly), encoding="latin-1").returncode
    if status == 0:  # A build that is killed must not leave half a file.
        os.replace(f"{target}.d.part", target[:-1] + "d")
        os.replace(f"{target}.part", target)
    return status


def main(objects: Sequence[str]) -> int:
    missing = [one for one in objects if not os.path.exists(one)]
    jobs = int(os.environ.get("CONCLAVE_CPUS") or 1)  # as in the Makefile
    with ThreadPoolExecutor(jobs) as pool:
        return int(any(list(pool.map(_build, missing))))


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
