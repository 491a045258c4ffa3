"""Generates the untidy files of a beginner whose code for step rpc/0a is correct.

Each mistake adds a condition to that code, so the step passes only if all of it
is compiled. Each source has a unique string, which shows whether the node
contains it. Student.follow() does what a remedy says, and knows nothing else.
"""

import os
import pathlib
import re
import shutil
import subprocess

LAB = "labs/1-rpc"
MAIN = f"{LAB}/warmup.c"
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
MARK = re.compile(r'"mark-\d+"')
PLACE = r"(labs/[^:`]+?):(\d+)"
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
        name = self.name("mark")
        return f'static const char {name}[] __attribute__((used)) = "mark-{self._count}";\n'

    def create(self, name, text):
        self.write(f"{LAB}/{name}", text + self.mark())

    def copy_main(self, name, text=None):
        self.create(name, re.sub(r".*mark-.*\n", "", text or self.read(MAIN)))

    def below_includes(self, path, line):
        text = self.read(path)
        end = max((found.end() for found in re.finditer(r"(?m)^#include.*\n", text)), default=0)
        self.write(path, f"{text[:end]}{line}\n{text[end:]}")

    def include(self, name, others=0):
        for file in "warmup.c", *self.random.sample(["frame.c", "link.c", "retry.c"], others):
            self.below_includes(f"{LAB}/{file}", f'#include "{name}"')

    def require(self, condition):
        self.replace(MAIN, " /* conditions */", f" && {condition} /* conditions */")

    def sources(self):
        """The C files with a mark, and their marks."""
        return {path.relative_to(self.home).as_posix(): MARK.search(path.read_text())[0][1:-1]
                for path in sorted((self.home / LAB).rglob("*"))
                if path.suffix in (".c", ".cpp") and MARK.search(path.read_text())}

    def line(self, path, number):
        return self.read(path).split("\n")[int(number) - 1]

    def set_line(self, path, number, text):
        lines = self.read(path).split("\n")
        lines[int(number) - 1] = text
        self.write(path, "\n".join(lines))

    def run(self, command):
        subprocess.run(command, shell=True, cwd=self.home, check=True)

    def follow(self, path, reason, remedy):
        """Where a remedy offers two ways, it picks one at random."""
        before = self._snapshot()
        is_first_way = self.random.random() < 0.5
        if found := re.search(rf"Move the definition at {PLACE} to (\S+), below the #include "
                              r"lines, and write `(.*?)`", remedy):
            definition = self.line(found[1], found[2])
            self.set_line(found[1], found[2], found[4] if is_first_way else f"static {definition}")
            if is_first_way:
                self.below_includes(found[3], definition)
        elif is_first_way and (found := re.search(
                rf"replace the definition at {PLACE} with `(.*?)`", remedy)):
            self.set_line(*found.groups())
        elif "`static` before" in remedy:
            places = reason if "both definitions" in remedy else remedy
            for place in re.findall(PLACE, places):
                self.set_line(*place, f"static {self.line(*place)}")
        elif "the version that you want" in remedy and "lacks" not in reason or \
                re.search("delete the file if|move it out of", remedy):
            os.unlink(self.home / path)
        elif found := re.search(rf"Delete the unfinished definition at {PLACE}", remedy):
            lines = self.read(found[1]).split("\n")
            first = int(found[2]) - 1
            self.write(found[1], "\n".join(lines[:first] + lines[lines.index("}", first) + 1:]))
        elif found := re.search(r"for example to `my_(\w+)`", remedy):
            self.write(path, re.sub(rf"\b{found[1]}\b", f"my_{found[1]}", self.read(path)))
        else:
            self._follow_steps(path, remedy)
        assert self._snapshot() != before, f"cannot follow: {remedy}"

    def _follow_steps(self, path, remedy):
        for field, name in re.findall(r"`(static \w+ (\w+);)`", remedy):
            self.write(MAIN, self.read(MAIN).replace(f"future->{name}", name))
            self.below_includes(MAIN, field)
        if found := re.search(r"Move what you added at (.*?) to a new header", remedy):
            name, lines = self.name("moved") + ".h", self.read(path).split("\n")
            self.write(f"{LAB}/{name}", "".join(
                "\n".join(lines[int(first) - 1:int(last or first)]) + "\n"
                for first, last in re.findall(r"(\d+)(?:-(\d+))?", found[1])))
            self.include(name)
        if found := re.search(r"(?:[Ww]rite `(#include .*?)` instead|Delete the #include) at (.*)",
                              remedy):
            for place in re.findall(PLACE, found[2]):
                self.set_line(*place, found[1] or "")
        if found := re.search(r"To use such a file, move it to (\S+/)\.", remedy):
            shutil.move(str(self.home / path), self.home / found[1])
        for command in re.findall(r"`((?:mv|cp|tar) .*?)`", remedy):
            self.run(command)

    def _snapshot(self):
        return {path: path.read_bytes() for path in pathlib.Path(self.home, LAB).rglob("*")
                if path.is_file()}


@mistake
def variable_in_a_header(student):
    name = student.name("debug")
    definition, condition = student.random.choice([
        ("int {0} = 1;", "{0}"), ("int {0};", "!{0}"), ('const char *{0} = "a;b";', "*{0}"),
        ("int {0}[2] = {{1, 2}};", "{0}[1]"), ("void (*{0})(int);", "!{0}"),
        ("int {0}_a = 1, {0} = 2;", "{0}"), ("struct event {0};", "sizeof({0})")])
    student.create(f"{name}.h", f'#include "event.h"\n{definition.format(name)}\n')
    student.include(f"{name}.h", student.random.randint(1, 2))
    student.require(condition.format(name))


@mistake
def function_in_a_header(student):
    name = student.name("twice")
    student.create(f"{name}.h", f"int {name}(int a)\n{{\n    return 2 * a;\n}}\n")
    student.include(f"{name}.h", student.random.randint(1, 2))
    student.require(f"{name}(1) == 2")


@mistake
def one_name_in_two_files(student):
    name = student.name("count")
    text = student.random.choice([f"int {name} = 1;", f"int {name}(void) {{ return 1; }}"])
    for path in MAIN, f"{LAB}/{student.random.choice(['frame', 'serve'])}.c":
        student.below_includes(path, text)
    student.require(f"{name}()" if "(" in text else name)


@mistake
def name_of_the_kit(student):
    name = student.random.choice(["conn_close", "client_table_find"])
    student.below_includes(MAIN, f"int {name}(void) {{ return 1; }}")
    student.require(f"{name}()")


@mistake
def included_c_file(student):
    name = student.name("util")
    student.create(f"{name}.c", f"int {name}(void)\n{{\n    return 1;\n}}\n")
    if student.random.random() < 0.5:
        student.create(f"{name}.h", f"int {name}(void);\n")
    student.include(f"{name}.c", student.random.randint(0, 1))
    student.require(f"{name}()")


@mistake
def included_c_file_of_the_kit(student):
    student.include(student.random.choice(["frame.c", "once.c"]))


@mistake
def field_in_a_header_of_the_kit(student):
    name = student.name("result")
    student.replace(f"{LAB}/warmup.h", "struct future {\n", f"struct future {{\n    int {name};\n")
    student.require(f"(future->{name} = 1)")


@mistake
def code_in_a_header_of_the_kit(student):
    name = student.name("extra")
    kind = student.random.randrange(3)
    text = (f"#define {name}() 1", f"static inline int {name}(void) {{ return 1; }}",
            f"int {name}(void);")[kind]
    student.replace(f"{LAB}/warmup.h", "\n#endif", f"\n{text}\n#endif")
    if kind == 2:
        student.create(f"{name}.c", f"int {name}(void) {{ return 1; }}\n")
    student.require(f"{name}()")


@mistake
def header_out_of_reach(student):
    name = student.name("config")
    path, included = student.random.choice([
        ("include/{0}.h", "include/{0}.h"), ("include/{0}.h", "{0}.h"), ("{0}.h", "include/{0}.h"),
        ("{0}.inc", "{0}.inc"), ("My{0}.h", "my{0}.h"), ("{0} (1).h", "{0} (1).h")])
    student.create(path.format(name), f"#define {name} 1\n")
    student.include(included.format(name), student.random.randint(0, 1))
    student.require(name)


@mistake
def source_out_of_reach(student):
    name = student.name("helper")
    student.create(student.random.choice([f"src/{name}.c", f"{name}.cpp"]),
                   f"int {name}(void) {{ return 1; }}\n")
    student.below_includes(MAIN, f"int {name}(void);")
    student.require(f"{name}()")


@mistake
def skeleton_in_a_subdirectory(student):
    student.create("src/group.c", student.read(f"{LAB}/group.c"))
    os.unlink(student.home / LAB / "group.c")


@mistake
def leftovers_of_an_editor(student):
    for name in student.random.sample([
            "warmup.c~", "warmup.c.orig", "warmup (1).c", "warmup copy.c", "warmup-old.c",
            "backup.c", "src/warmup.c"], 2):
        student.copy_main(name, student.skeleton)
    if student.random.random() < 0.5:
        student.create("tempCodeRunnerFile.c", "future->arg = arg;\n")
    else:
        student.create("test.c", "int main(void) { return 0; }\n")


@mistake
def leftovers_of_a_merge(student):
    student.copy_main("warmup_BACKUP_71.c", student.skeleton.replace(
        "    future->arg = arg;\n",
        "<<<<<<< HEAD\n    future->arg = arg;\n=======\n    future->arg = 0;\n>>>>>>> main\n"))
    for side in "BASE", "LOCAL":
        student.copy_main(f"warmup_{side}_71.c", student.skeleton)


def work_in_another_file(student):
    """The skeleton stays, so this mistake is not combined with the others."""
    name = student.random.choice(["warmup2.c", "warmup (1).c", "src/warmup.c", "future.c"])
    text = student.read(MAIN)
    if name == "future.c":
        text = '#include "warmup.h"\n#include "co.h"\n' + text[
            text.index(JOB):text.index("int await_future")]
    student.copy_main(name, text)
    student.write(MAIN, student.skeleton)
