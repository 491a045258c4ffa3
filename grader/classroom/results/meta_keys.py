"""The keys of a student's record, Graded.meta, by what they describe.

Grading stores it in meta.json. A report then adds keys in memory, in this
order: pending.py, roster/enrollment.py, roster/drops.py, marks/attempts.py and
marks/deadlines.py. A key is absent before its stage.
"""

# The student. A partner never gets these from the member who uploaded.
PERSON = (
    "name", "names",            # and every spelling in the rosters
    "id", "ids", "numbers",     # and Canvas's, if the upload has another
    "platform",
    "until",                    # the end of an extension
    "id_columns",               # the rosters' ids, by heading
    "submission", "paths",      # the name and files of the own upload
    "partners", "partner_ids",  # whom the download names
    "group_paths",              # of the upload of a Moodle group
    "excused", "unassigned",    # in Canvas's gradebook
    "labels",
    "shared_number")            # one that another student has typed too
# From the rosters. Each member of a team keeps these.
ENROLLMENT = (
    "until_from",               # the roster with the extension
    "team_names",               # in a table of teams, or on the platform
    "has_roster_id", "dropped")
# The time of the upload, and the roster that has it.
TIME = ("when", "when_from")
# What the download says (intake/entries.py), and what rosters add to it.
UPLOAD = (
    "student",
    "upload", "request",        # digests: the files; with kit and options
    "part",                     # the --part that will grade it
    "when_kind", "until_kind",  # of the rosters with those times
    "late",                     # the platform's flag
    "version", "serial", "attempt",  # see intake/attempt.py
    "offered", "has_history",   # its other attempts; whether those are all
    "attempt_times",            # by version
    "moodle_status",
    "clone",                    # see intake/platforms.py
    "is_given",                 # by the staff; see given.py
    "handed_in",                # the newest file's time
    "absent",                   # only a roster or a team has the student
    "is_test_student")          # Canvas's
# How the files were graded (grading/one.py).
GRADING = (
    "sha256", "content",        # digests: all files; code and graded texts
    "earlier_contents",         # the latter, by an attempt's time
    "key", "work",              # with the tools: all files; the graded labs'
    "inputs",                   # a digest of all that grading read
    "kit", "grader", "options", "sandbox",
    "top", "stages",            # the directory with the labs, and those labs
    "graded_with",              # the student whose equal files were graded
    "graded_at", "seconds", "cpu_seconds", "finished",
    "score", "max_score", "step",
    "refused", "trouble",       # why the upload is unusable; or has no result
    "findings", "notes",
    "look", "tried_twice")      # the provisional tests; those that ran again
# What a report derives from the whole class. It is never stored.
STANDING = (
    "pending",                  # why the row has no usable result
    "is_gone",                  # from the last download
    "may_submit_again",
    "team",                     # its first member, if it has no upload
    "with", "with_name", "with_platform",  # the member whose upload counts
    "has_upload",               # besides that member's
    "has_listed_team", "is_platforms_team",
    "team_reason", "reason",    # why that upload counts; why this attempt
    "selected",                 # the attempt that an override selects
    "counted_time", "needs_time", "written_work")

KEYS = (*PERSON, *ENROLLMENT, *TIME, *UPLOAD, *GRADING, *STANDING)
# A partner's row lacks these keys of the uploader's.
NOT_SHARED = (*PERSON, "when_from", "until_from")
