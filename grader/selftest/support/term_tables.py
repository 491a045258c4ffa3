"""The tables of manual points in a generated term, and who may read them.

Each row's comment is a marker that names its table and its student.
"""

import re

import term_model as model

EXPORT = "gradescope.csv"


def fill(rng, tables, file, students):
    """Enters one table again. Some cells stay empty."""
    taken = {who for other, rows in tables.items() for who in rows
             if other != file and model.TABLES[other] == model.TABLES[file]}
    values = (0, 5, 10, *[model.MISSING] * 2 * (file == EXPORT))
    if file == "extra.csv":
        values = -1, 0, 2
    tables[file] = {
        who: {column: rng.choice(values) for column in model.TABLES[file]
              if rng.random() < 0.7}
        for who in students if who not in taken}


def text(file, rows, order):
    if file == EXPORT:
        lines = ["Name,Total Score,Max Points,Status,1: Quiz (10.0 pts)"]
    else:
        headings = map(_heading, model.TABLES[file])
        lines = [",".join(["name", *headings, "comment"])]
    for who in order:
        if who in rows:
            lines.append(_line(file, who, rows[who]))
    return "\n".join(lines) + "\n"


def _heading(column):
    most, scope = model.MANUAL[column]
    is_declared = scope != model.UNDECLARED and column != "Interview"
    return f"{column} ({most})" + (f" [{scope}]" if is_declared else "")


def _line(file, who, row):
    cells = [str(row.get(column, "")) for column in model.TABLES[file]]
    if file != EXPORT:
        return ",".join([who, *cells, f"NOTE {file} {who}"])
    if cells == [model.MISSING]:
        return f"{who},,10.0,Missing,"
    status = "Graded" if row else "Ungraded"
    return f"{who},{cells[0]},10.0,{status},{cells[0]}"


def check(term, name, student, folder, has_grade, page):
    """The student reads exactly the comments that the model allows, and gets
    a partner's points silently only in a column that is declared."""
    facts, test = term.facts, term.test
    lab = facts.labs[name]
    readable = "".join(path.read_text() for path
                       in (folder / "for-student").glob("*.*"))
    found = set(re.findall(r"NOTE (\S+) ([a-z]+)", readable))
    wanted = model.comments_of(facts, lab, student)
    test.assertEqual(found, wanted if has_grade else found & wanted)
    for column in model.columns_of(lab):
        _, whose = model.points_of(facts, lab, student, column)
        is_shared = whose not in (None, student)
        names = "".join(re.findall(f"{column}\\S+ were filled.*?Add ", page))
        test.assertEqual(
            bool(re.search(f"(for|;) {student}", names)),
            is_shared and model.MANUAL[column][1] == model.UNDECLARED)
        term.counts[f"shared {model.MANUAL[column][1]} points"] += is_shared
        term.counts["withheld comments"] += is_shared and column == "Design"
    row = lab.points.get(EXPORT, {}).get(student, {})
    term.counts["absent partners"] += model.MISSING in row.values() and \
        len(model.team_of(facts, lab, student)) > 1
