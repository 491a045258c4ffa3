"""Random C functions for the step debugger, and an oracle for their values.

Each function is written twice. The page shows its plain form. Its twin is
an ordinary program without probes, in which the C compiler evaluates and
prints the page's expressions after every statement and condition. In a
template, «...» marks those places, and ‹...› marks a declaration that the
twin has as a global.
"""

import re
import subprocess
from typing import NamedTuple

from compiler import CC

SHARED = """\
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
struct pair { int x; long y; };
struct item { int value; struct item *next; };
static int total, table[4], *heap;
static struct pair kept;
static struct item *head;
static int mix(int a, int b) { return (3 * a + b) % 50; }
static void store(int *out, int value) { *out = value; }
static struct pair pair_of(int x) { return (struct pair){x, x + 1}; }
static int ascending(const void *a, const void *b)
{
    return *(const int *)a - *(const int *)b;
}
static int await_value(int value) { return await_sleep_us(10) + value; }
static void prepare(void)
{
    heap = calloc(4, sizeof(int));
    for (int i = 0; i < 3; i++) {
        struct item *item = malloc(sizeof(*item));
        *item = (struct item){i, head};
        head = item;
    }
}
"""
_START = ["‹int ›«a = n + 1»;", "‹int ›«b = 2»;", "‹int unset, copy;›",
          "‹short ›«small = 0»;", "‹double ›«real = 0.5»;",
          "‹int held[4]; char text[12];›", "«memset(held, 0, sizeof(held))»;",
          '«strcpy(text, "seven")»;', "‹struct pair ›«s = pair_of(a)»;",
          "‹struct pair *›«q = &kept»;", "‹int *›«p = heap»;",
          "‹struct bytes ›«key = bytes_of(text, 2)»;"]
_PLACES = ["a", "b", "n", "small", "total", "s.x", "s.y", "q->x", "q->y", "*p",
           "held[#]", "table[#]", "heap[#]", "head->next->value"]
# $ is a place, @ an expression, and # an index.
_SIMPLE = ["$ = @", "$ = @", "$ += @", "($)++", "$ = 1", "$ = mix(@, @)",
           "$ = @ > 5 ? @ : @", "a = await_value(@)", "b = await_sleep_us(10)",
           "store(&a, @)", "store(p, @)", "store(&held[#], @)", "p = &b",
           "p = &table[#]", "p = &held[#]", "p = heap + (#)", "q = &s",
           "q = &kept", "s = pair_of(@)", "kept = s", "s = *q", "copy = unset",
           "real = (@) / 4.0", "qsort(held, 4, sizeof(int), ascending)",
           "memcpy(held, table, sizeof(held))", "b = strlen(text)",
           'snprintf(text, sizeof(text), "%d items", (int)(@))',
           "key = bytes_of(text, #)", "total = key.data[0] + key.len"]
_LOOPS = ["for (‹int ›«I = 0»; «I < 3»; «I++») {",
          "for (‹int ›«I = 2»; «I > 0 && a != 7»; «I--») {",
          "for (‹struct item *›«W = head»; «W»; «W = W->next») {"]
# gcc compiles both breaks to one jump. A small sample would rarely reach one.
_SHARED_JUMP = ["switch («n & 2») {", "case 0:", "if («n > 6»)",
                "«»break;", "«»break;", "default:", "«copy = 0»;", "}"]
# Before a switch, clang computes this address in the previous line.
_EARLY_ADDRESS = ["«s = pair_of(b + 1)»;", "«q = &s»;", "«store(&b, q->x)»;"]
LOCALS = ["a", "b", "n", "small", "real", "s.x", "s.y", "text",
          *(f"held[{at}]" for at in range(4))]


def _fill(rng, template, extra):
    def replace(found):
        if found[0] == "$":
            return _fill(rng, rng.choice(_PLACES), extra)
        if found[0] == "#":
            return rng.choice(
                ["0", "2", "a & 3", *(f"{one} & 3" for one in extra)])
        term = rng.choice(["$", str(rng.randrange(1, 9)), *extra])
        return _fill(rng, f"(3 * {term} {rng.choice('+-^')} $) % 50", extra)
    return re.sub("[$@#]", replace, template)


def _block(rng, depth, extra, is_in_loop):
    """`extra` are the expressions that enclosing statements have declared."""
    for _ in range(rng.randint(1, 3) if depth else 7):
        def inner(*names, loops=is_in_loop):
            return _block(rng, depth + 1, [*extra, *names], loops)

        counter, walker = f"i{depth}", f"w{depth}"
        kind = rng.randrange(14) if depth < 2 else rng.randrange(6, 14)
        if kind < 2:
            loop = rng.choice(_LOOPS)
            lines = [loop.replace("I", counter).replace("W", walker), *inner(
                counter if "I" in loop else f"{walker}->value", loops=True),
                     "}"]
        elif kind == 2:
            test = f"while («{counter}++ < 2»)"
            first, last = rng.choice(
                [(test + " {", "}"), ("do {", f"}} {test};")])
            lines = ["{", f"‹int ›«{counter} = 0»;", first,
                     *inner(counter, loops=True), last, "}"]
        elif kind == 3:
            lines = ["if («@ > 2 || @ == 1») {", *inner(), "} else {",
                     *inner(), "}"]
        elif kind == 4:
            lines = ["{", f"‹int {counter};›", f"«store(&{counter}, @)»;",
                     *inner(counter), "}"]
        elif kind == 5:
            lines = ["switch («(@) & 3») {", "case 0:", *inner(),
                     *["if («@ > 6»)", "«»break;"] * rng.randrange(2),
                     "«»break;", "case 1:", *inner(),
                     "default:", *inner(), "}"]
        elif kind == 6:
            lines = ["if («@ > 6»)",
                     rng.choice(["return «@»;",
                                 *(["«»break;", "«»continue;"]
                                   if is_in_loop else [])])]
        else:
            lines = [f"«{rng.choice(_SIMPLE)}»;"]
        yield from (_fill(rng, line, extra) for line in lines)


def generate(rng, number):
    """The lines of a function's template."""
    return [f"static int f{number}(int n)", "{", *_START,
            *_block(rng, 0, [], False), *_EARLY_ADDRESS, *_SHARED_JUMP,
            "return «a + b»;", "}"]


def plain(lines):
    return re.sub("[«»‹›]", "", "\n".join(lines)) + "\n"


_TWIN = r"""
struct bytes { const unsigned char *data; size_t len; };
static struct {
    int a, b, n, unset, copy, held[4], *p, i0, i1;
    short small; double real; char text[12];
    struct pair s, *q; struct item *w0, *w1; struct bytes key;
} locals;
%(locals)s
static void of_number(long v)
{
    printf(v == (int)0xa5a5a5a5 ? "uninitialized" : "%%ld", v);
}
static void of_char(char v) { printf("%%d '%%c'", v, v); }
static void of_real(double v) { printf("%%.16g", v); }
static void of_text(char *v) { printf("\"%%.12s\"", v); }
static void of_bytes(struct bytes v)
{
    printf("\"%%.*s\"", (int)v.len, v.data);
}
static void of_data(const void *v) { of_bytes(key); }
static void of_pair(struct pair v) { printf("{x: %%d, y: %%ld}", v.x, v.y); }
static void of_array(int *v)
{
    printf("{[0]: %%d, [1]: %%d, [2]: %%d, [3]: %%d}", v[0], v[1], v[2], v[3]);
}
static void to_int(int *v) { printf("%%p → %%d", v, *v); }
static void to_pair(struct pair *v) { printf("%%p → ", v), of_pair(*v); }
static void to_item(struct item *v)
{
    printf(v ? "%%p → {value: %%d, next: %%sNULL}" : "NULL", v,
           v ? v->value : 0, v && v->next ? "non-" : "");
}
#define PRINT(name, v) (printf("\n%%s\t%%p\t", name, &(v)), _Generic(&(v), \
    double *: of_real, char (*)[12]: of_text, struct bytes *: of_bytes, \
    const unsigned char **: of_data, struct pair *: of_pair, int **: to_int, \
    int (*)[4]: of_array, struct pair **: to_pair, struct item **: to_item, \
    char *: of_char, default: of_number)(v))
#define IS_SET(v) ((v) && (unsigned long)(v) != 0xa5a5a5a5a5a5a5a5)
static void dump(int line)
{
    %(prints)s
    printf("\n@%%d", line);
}
#define RESULT(name, call) ({ __auto_type v = call; PRINT(name "()", v); v; })
#define mix(...) RESULT("mix", mix(__VA_ARGS__))
#define pair_of(x) RESULT("pair_of", pair_of(x))
#define strlen(x) RESULT("strlen", strlen(x))
#define snprintf(...) RESULT("snprintf", snprintf(__VA_ARGS__))
#define await_value(x) RESULT("await_value", await_value(x))
#undef await_sleep_us
#define await_sleep_us(x) RESULT("await_sleep_us", 0)
#define bytes_of(x, y) RESULT("bytes_of", ((struct bytes){(void *)x, y}))
#define VALUE(line, e) ({ __auto_type value = (e); dump(line); value; })
%(functions)s
int main(void)
{
    prepare();
    %(calls)s
}
"""


class State(NamedTuple):
    """After a part of a line. Line 0 starts a function, and -1 ends it."""

    line: int
    texts: dict      # by expression
    addresses: dict  # the same


def _twin(lines):
    yield lines[0].replace("int n", "void")
    for number, line in enumerate(lines[1:], 2):
        line = re.sub("‹.*?›", "", line).replace("«»", "«0», ")
        line = re.sub("^«0», (.*)", rf"{{ dump({number}); \1 }}", line)
        line = re.sub("^«(.*)»;$", rf"\1, dump({number});", line)
        yield re.sub("«(.*?)»", rf"VALUE({number}, \1)", line)


def _print(name):
    """Skips an expression while its pointer has no target."""
    pointer = re.match(r"[(*]*(p|q|w\d|key)\b", name)
    if pointer is None:
        return f'PRINT("{name}", {name});'
    guard = f"IS_SET({pointer[1].replace('key', 'key.data')})"
    if name in ("w0", "w1"):
        guard += f" || !{name}"
    return f'if ({guard}) PRINT("{name}", {name});'


def observe(functions, names, directory):
    """Runs each twin with its number as argument. Returns their states."""
    variables = "a b n unset copy held p i0 i1 small real text s q w0 w1 key"
    source = "#define await_sleep_us(x) 0\n" + SHARED + _TWIN % {
        "locals": "".join(f"#define {name} locals.{name}\n"
                          for name in variables.split()),
        "prints": "\n".join(map(_print, sorted({*names, *LOCALS}))),
        "functions": "\n".join(line for one in functions
                               for line in _twin(one)),
        "calls": "".join(
            f"memset(&locals, 0xa5, sizeof(locals)), n = {number}, dump(0);"
            f'RESULT("", f{number}()), dump(-1);\n'
            for number in range(len(functions)))}
    subprocess.run([*CC, "-w", "-xc", "-", "-o", directory / "twin"],
                   input=source.encode(), check=True)
    runs, texts, addresses = [], {}, {}
    output = subprocess.check_output([directory / "twin"]).decode(
        errors="replace")
    for line in output.split("\n")[1:]:
        if line.startswith("@"):
            if line == "@0":
                runs.append([])
            runs[-1].append(State(int(line[1:]), texts, addresses))
            texts, addresses = {}, {}
        else:
            name, addresses[name], texts[name] = line.split("\t")
    return runs
