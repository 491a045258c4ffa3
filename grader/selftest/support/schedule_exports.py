"""Writes what each platform exports at some moment of a generated term.

A writer gets the term, a directory and the uploads so far, oldest first. It
returns the table of times that the staff would give with --roster, if any.
"""

import calendar
import datetime
import os
import subprocess

from intake_class import SCORES

DUE = datetime.datetime(2026, 10, 1, 23, 59)


def time(upload):
    return DUE + datetime.timedelta(hours=upload.hours)


def last_uploads(uploads):
    """By student or group."""
    return {author: upload for upload in uploads for author in upload.authors}


def put(path, upload):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(upload.code)


def times_table(uploads):
    return "id,submitted\n" + "".join(
        f"{name}@x.edu,{time(upload)}\n"
        for name, upload in last_uploads(uploads).items())


def directory(term, top, uploads):
    for name, upload in last_uploads(uploads).items():
        put(top / name / "1-rpc/a.c", upload)
    return times_table(uploads)


def canvas(term, top, uploads):
    last = last_uploads(uploads)
    for name, upload in last.items():
        flag = "LATE_" if upload.hours > 0 else ""
        label = term.label(name).lower().replace(" ", "_")
        put(top / f"{label}_{flag}{term.number(name)}_{upload.id}_a.c", upload)
    top.with_suffix(".csv").write_text(
        "Student,ID,SIS Login ID,Section\n" + "".join(
            f"{term.label(name)},{term.number(name)},{name}@x.edu,A\n"
            for name in term.students))
    late = [upload for upload in last.values() if upload.hours > 0]
    return times_table(late) if late else None


def autolab(term, top, uploads):
    for name, upload in last_uploads(uploads).items():
        version = sum(name in other.authors for other in term.uploads
                      if other.hours <= upload.hours)
        put(top / f"{name}@x.edu_{version}_a.c", upload)
    return times_table(uploads)


def prairielearn(term, top, uploads):
    """all_files.zip or final_files.zip, and either table of submissions."""
    last = list(last_uploads(uploads).values())
    for upload in uploads if term.has_history else last:
        name, = upload.authors
        position = sum(name in other.authors for other in term.uploads
                       if other.hours <= upload.hours)
        put(top / f"Homework1/{name}@x.edu_1_ds_lab_1_{position}_{upload.id}"
            "_a.c", upload)
    return "UID,Question,submission_id,Submission date\n" + "".join(
        f"{upload.authors[0]}@x.edu,ds_lab,{upload.id},{time(upload)}\n"
        for upload in (uploads if term.is_detailed else last))


def blackboard(term, top, uploads):
    last = last_uploads(uploads).values()
    for upload in uploads if term.has_history else last:
        start = (f"Lab 1_{upload.authors[0]}_attempt_"
                 f"{time(upload):%Y-%m-%d-%H-%M-%S}")
        put(top / f"{start}_a.c", upload)
        (top / f"{start}.txt").write_text("A receipt")


def brightspace(term, top, uploads):
    last = last_uploads(uploads).values()
    for upload in uploads if term.has_history else last:
        name, = upload.authors
        when = time(upload)
        put(top / f"{term.number(name)}-900 - {term.label(name)} - {when:%b} "
            f"{when.day}, {when:%Y} {when.hour % 12 or 12}{when:%M %p}/a.c",
            upload)
    (top / "index.html").write_text("<html></html>")


def moodle(term, top, uploads):
    last = last_uploads(uploads)
    for name, upload in last.items():
        put(top / f"{term.label(name)}_{term.number(name)}"
            "_assignsubmission_file/a.c", upload)
    text = ("Identifier,Full name,Status,"
            + ("Group," if term.has_named_groups else "")
            + "Grade,Maximum grade,Last modified (submission),"
            "Last modified (grade)\n")
    for name in term.students:
        group = term.group_of(name)
        upload = last.get(group or name)
        status = "Submitted"
        if upload and upload.hours > 0:
            status += " - {} days {} hours late".format(
                *divmod(upload.hours, 24))
        text += (f"Participant {term.number(name)},{term.label(name)},"
                 f"{status}," + (f"{term.label(group)}," if group else "")
                 + f",15,{time(upload) if upload else '-'},-\n")
    return text


def gradescope(term, top, uploads):
    """A student who submits again may or may not leave the old group."""
    def entry(upload, names, indent):
        lines = [f":created_at: {time(upload)}.000000000 Z", ":results:",
                 "  tests:", "  - name: 'history: none'"]
        if names:
            lines.append(":submitters:")
        for name in names:
            lines += [f"- :name: {term.label(name)}",
                      f"  :email: {name}@x.edu"]
            if term.is_complete(name):
                lines.append(f"  :sid: '{term.number(name)}'")
        return "".join(f"{indent}{line}\n" for line in lines)

    last, text = last_uploads(uploads), "---\n"
    for upload in dict.fromkeys(last.values()):
        names = [name for name in upload.authors
                 if last[name] == upload or term.keeps_members]
        put(top / f"submission_{upload.id}/a.c", upload)
        text += f"submission_{upload.id}:\n{entry(upload, names, '  ')}"
        history = [other for other in uploads if other.hours < upload.hours
                   and names[0] in other.authors]
        if term.has_history:
            text += "  :history:\n" if history else "  :history: []\n"
            for other in history:
                text += f"  - :id: {other.id}\n" + entry(
                    other, other.authors if term.is_detailed else (), "    ")
    (top / "submission_metadata.yml").write_text(text)


def classroom50(term, top, uploads):
    rows = ""
    for group in last_uploads(uploads):
        own = [upload for upload in uploads if group in upload.authors]
        members = [name for name in term.students
                   if term.group_of(name) == group]
        stream = "".join(
            "commit refs/heads/main\ncommitter s <s> "
            f"{calendar.timegm(time(upload).timetuple())} +0000\ndata 0\n"
            f"M 644 inline 1-rpc/a.c\ndata {len(upload.code)}\n"
            f"{upload.code}\n" for upload in own)
        path = top / f"ds-rpc-{group}"
        commits = subprocess.check_output(
            f"git init -q --template= {path} && cd {path} && git symbolic-ref "
            "HEAD refs/heads/main && git fast-import --quiet && git reset -q "
            "--hard && git rev-list HEAD", shell=True, input=stream, text=True,
            env={"PATH": os.environ["PATH"]}).split()
        for name in members:
            for commit, upload in zip(commits, reversed(own)):
                rows += (f"{name},{term.label(name)},,,,1,1,"
                         f"{time(upload):%Y-%m-%dT%H:%M:%SZ},"
                         f"submit/{time(upload):%Y-%m-%dT%H-%M-%SZ}-"
                         f"{commit[:7]},,https://github.com/o/{path.name}/"
                         "compare/a...b,,\n")
    (top / "scores.csv").write_text(SCORES + rows)
