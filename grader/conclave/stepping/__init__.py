"""Records a simulated run of the student's code for the step debugger.

    dwarf.py, machine.py   read a node's debug information and instructions
    layout.py, program.py  name its variables, functions and lines
    recording.py           runs the recorder (grader/sim/commands/recorder.h)
    window.py              chooses the steps to record in detail
    trail.py, steps.py     turn the records into the page's data

engine/stepping.py decides what is recorded, and reports/page/ shows it.
"""
