"""Generates the untidy files of a beginner whose step rpc/0a is correct.

Most mistakes add a condition to that code, so the step passes only if all of
it is compiled. Each source has a unique string, which shows whether the node
contains it. Student.follow() does what a remedy says.
"""

import os
import re
import shutil
import subprocess

LAB = "labs/1-rpc"
MAIN = f"{LAB}/warmup.c"
HEADER = f"{LAB}/warmup.h"
JOB = """static void run_job(void *arg)
{
    struct future *f = arg;
    event_set(&f->ready, f->work(f->arg, 0));
}

"""
START = """    future->arg = arg;
    if (1 /* conditions */)
        co_spawn("job", run_job, future);
"""
MARK = re.compile(r'"(mark-\d+)"')
PLACE = r"(labs/1-rpc/[^:`/]+?):(\d+)"
MISTAKES = []


def mistake(function):
    MISTAKES.append(function)
    return function


class Student:
    def __init__(self, home, skeletons, random):
        """`skeletons` maps the path of each source of the lab to its text."""
        self.home, self.random, self._count = home, random, 0
        self.skeleton = skeletons[MAIN]
        for path in sorted((home / LAB).glob("*")):
            if path.name in ("src", "include"):
                shutil.rmtree(path)
            elif re.search(r"\.(c|h|cpp|inc)\b", path.name):
                path.unlink()
        for path, text in skeletons.items():
            self.write(path, text)
        self.replace(MAIN, "void future_start(", f"{JOB}void future_start(")
        self.replace(MAIN, "    future->arg = arg;\n", START)
        self.write(MAIN, self.read(MAIN) + self.mark())

    def read(self, path):
        return (self.home / path).read_text()

    def write(self, path, text):
        (self.home / path).parent.mkdir(exist_ok=True)
        (self.home / path).write_text(text)

    def replace(self, path, old, new):
        assert old in self.read(path), (path, old)
        self.write(path, self.read(path).replace(old, new, 1))

    def name(self, stem):
        self._count += 1
        return f"{stem}{self._count}"

    def mark(self):
        return (f"static const char {self.name('mark')}[] "
                f'__attribute__((used)) = "mark-{self._count}";\n')

    def create(self, name, text):
        self.write(f"{LAB}/{name}", text + self.mark())

    def copy_main(self, name, text=None):
        self.create(name, re.sub(r".*mark-.*\n", "", text or self.read(MAIN)))

    def below_includes(self, path, line):
        text = self.read(path)
        end = text.index("\n", text.rindex("#include")) + 1
        self.write(path, f"{text[:end]}{line}\n{text[end:]}")

    def include(self, name, others=0):
        files = self.random.sample(["frame.c", "link.c", "retry.c"], others)
        for file in "warmup.c", *files:
            self.below_includes(f"{LAB}/{file}", f'#include "{name}"')

    def require(self, condition):
        end = " /* conditions */"
        self.replace(MAIN, end, f" && {condition}{end}")

    def sources(self):
        """The C files that have a mark, and their marks."""
        found = {}
        for path, content in self._snapshot().items():
            mark = MARK.search(content.decode(errors="replace"))
            if mark and path.suffix in (".c", ".cpp"):
                found[path.relative_to(self.home).as_posix()] = mark[1]
        return found

    def line(self, path, number):
        return self.read(path).split("\n")[int(number) - 1]

    def set_line(self, path, number, text):
        lines = self.read(path).split("\n")
        lines[int(number) - 1] = text
        self.write(path, "\n".join(lines))

    def follow(self, entry):
        before = self._snapshot()
        if not self._follow_choice(entry.path, entry.reason, entry.remedy):
            self._follow_steps(entry.path, entry.remedy)
        assert self._snapshot() != before, f"cannot follow: {entry}"

    def _follow_choice(self, path, reason, remedy):
        """Of two ways that are both right, it picks one at random."""
        shares = self.random.random() < 0.5
        move = re.search(rf"Move the definition at {PLACE} to (\S+), below "
                         r"the #include lines, and write `(.*?)`", remedy)
        share = re.search(rf"replace the definition at {PLACE} with `(.*?)`",
                          remedy)
        if move and shares:
            definition = self.line(move[1], move[2])
            self.set_line(move[1], move[2], move[4])
            self.below_includes(move[3], definition)
        elif share and shares:
            self.set_line(*share.groups())
        elif "`static` before" in remedy:
            for place in re.findall(
                    PLACE, reason if "both definitions" in remedy else remedy):
                self.set_line(*place, f"static {self.line(*place)}")
        elif "the version that you want" in remedy and "lacks" not in reason \
                or re.search("delete the file if|move it out of", remedy):
            os.unlink(self.home / path)
        else:
            return False
        return True

    def _follow_steps(self, path, remedy):
        for file, number in re.findall(
                rf"Delete the unfinished definition at {PLACE}", remedy):
            lines, first = self.read(file).split("\n"), int(number) - 1
            del lines[first:lines.index("}", first) + 1]
            self.write(file, "\n".join(lines))
        for name in re.findall(r"for example to `my_(\w+)`", remedy):
            self.write(path, self.read(path).replace(name, f"my_{name}"))
        for field, name in re.findall(r"`(static \w+ (\w+);)`", remedy):
            self.write(MAIN, self.read(MAIN).replace(f"future->{name}", name))
            self.below_includes(MAIN, field)
        for spans in re.findall("Move what you added at (.*?) to a", remedy):
            name, lines = self.name("moved") + ".h", []
            for first, last in re.findall(r"(\d+)(?:-(\d+))?", spans):
                lines += [self.line(path, number) for number
                          in range(int(first), int(last or first) + 1)]
            self.write(f"{LAB}/{name}", "\n".join(lines) + "\n")
            self.include(name)
        for line, places in re.findall(
                "(?:rite `(#include .*?)` instead|Delete the #include) (.*)",
                remedy):
            for place in re.findall(PLACE, places):
                self.set_line(*place, line)
        for header in re.findall(r"once` as the first line of (.*)\.", remedy):
            self.write(header, f"#pragma once\n{self.read(header)}")
        for directory in re.findall(r"a file, move it to (\S+/)\.", remedy):
            shutil.move(str(self.home / path), self.home / directory)
        for command in re.findall(r"`((?:mv|cp|tar) .*?)`", remedy):
            subprocess.run(command, shell=True, cwd=self.home, check=True)

    def _snapshot(self):
        return {path: path.read_bytes()
                for path in (self.home / LAB).rglob("*") if path.is_file()}


@mistake
def variable_in_a_header(student):
    name = student.name("debug")
    definition, condition = student.random.choice([
        ("int @ = 1;", "@"), ("int @;", "!@"), ('char *@ = "a;b";', "*@"),
        ("int @[2] = {1, 2};", "@[1]"), ("void (*@)(int);", "!@"),
        ("int @_a = 1, @ = 2;", "@"), ("struct event @;", "sizeof(@)")])
    student.create(f"{name}.h",
                   f'#include "event.h"\n{definition}\n'.replace("@", name))
    student.include(f"{name}.h", student.random.randint(1, 2))
    student.require(condition.replace("@", name))


@mistake
def function_in_a_header(student):
    name = student.name("twice")
    student.create(f"{name}.h",
                   f"int {name}(int a)\n{{\n    return 2 * a;\n}}\n")
    student.include(f"{name}.h", student.random.randint(1, 2))
    student.require(f"{name}(1) == 2")


@mistake
def one_name_in_two_files(student):
    name = student.name("count")
    text = student.random.choice([f"int {name} = 1;", _function(name)])
    for path in MAIN, f"{LAB}/{student.random.choice(['link', 'serve'])}.c":
        student.below_includes(path, text)
    student.require(f"{name}()" if "(" in text else name)


@mistake
def name_of_the_kit(student):
    name = student.random.choice(["conn_close", "client_table_find"])
    student.below_includes(MAIN, _function(name))
    student.require(f"{name}()")


@mistake
def included_c_file(student):
    name = student.name("util")
    student.create(f"{name}.c", _function(name))
    if student.random.random() < 0.5:
        student.create(f"{name}.h", f"int {name}(void);\n")
    student.include(f"{name}.c", student.random.randint(0, 1))
    student.require(f"{name}()")


@mistake
def included_c_file_of_the_kit(student):
    student.include(student.random.choice(["frame.c", "once.c"]))


@mistake
def field_in_a_header_of_the_kit(student):
    name, start = student.name("result"), "struct future {\n"
    student.replace(HEADER, start, f"{start}    int {name};\n")
    student.require(f"(future->{name} = 1)")


@mistake
def code_in_a_header_of_the_kit(student):
    name = student.name("extra")
    prototype = f"int {name}(void);"
    text = student.random.choice([
        f"#define {name}() 1", f"static inline {_function(name)}", prototype])
    student.replace(HEADER, "\n#endif", f"\n{text}\n#endif")
    if text == prototype:
        student.create(f"{name}.c", _function(name))
    student.require(f"{name}()")


@mistake
def header_without_a_guard(student):
    name = student.name("point")
    student.create(f"{name}.h", f"struct {name} {{ int x; }};\n")
    student.create(f"uses_{name}.h", f'#include "{name}.h"\n')
    for header in f"{name}.h", f"uses_{name}.h":
        student.include(header)
    student.require(f"sizeof(struct {name})")


@mistake
def header_out_of_reach(student):
    name = student.name("config")
    path, included = student.random.choice([
        ("include/@.h", "include/@.h"), ("include/@.h", "@.h"),
        ("@.h", "include/@.h"), ("@.inc", "@.inc"), ("My@.h", "my@.h"),
        ("@ (1).h", "@ (1).h")])
    student.create(path.replace("@", name), f"#define {name} 1\n")
    student.include(included.replace("@", name), student.random.randint(0, 1))
    student.require(name)


@mistake
def source_out_of_reach(student):
    name = student.name("helper")
    student.create(student.random.choice([f"src/{name}.c", f"{name}.cpp"]),
                   _function(name))
    student.below_includes(MAIN, f"int {name}(void);")
    student.require(f"{name}()")


@mistake
def skeleton_in_a_subdirectory(student):
    student.create("src/group.c", student.read(f"{LAB}/group.c"))
    os.unlink(student.home / LAB / "group.c")


@mistake
def leftovers_of_an_editor(student):
    for name in student.random.sample([
            "warmup.c~", "warmup.c.orig", "warmup (1).c", "warmup copy.c",
            "warmup-old.c", "backup.c", "src/warmup.c"], 2):
        student.copy_main(name, student.skeleton)
    if student.random.random() < 0.5:
        student.create("tempCodeRunnerFile.c", "future->arg = arg;\n")
    else:
        student.create("test.c", _function("main"))


@mistake
def leftovers_of_a_merge(student):
    line = "    future->arg = arg;\n"
    student.copy_main("warmup_BACKUP_71.c", student.skeleton.replace(
        line, f"<<<<<<< HEAD\n{line}=======\n>>>>>>> main\n"))
    student.copy_main("warmup_BASE_71.c", student.skeleton)


def work_elsewhere(student):
    """The skeleton stays, so this mistake is not combined with the others."""
    name = student.random.choice(
        ["warmup2.c", "warmup (1).c", "src/warmup.c", "future.c"])
    text = student.read(MAIN)
    if name == "future.c":
        text = '#include "warmup.h"\n#include "co.h"\n' + text[
            text.index(JOB):text.index("int await_future")]
    student.copy_main(name, text)
    student.write(MAIN, student.skeleton)


def _function(name):
    return f"int {name}(void) {{ return 1; }}\n"
