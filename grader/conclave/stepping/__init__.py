"""Records a simulated run of the student's code for the step debugger.

    page.py                decides what is recorded, and adds it to the page
    instrument.py          compiles lab code with probes
    dwarf.py, machine.py   read a node's debug information and stack frames
    layout.py, program.py  name its variables, functions and lines
    steps.py, recording.py run the recorder (grader/sim/commands/recorder.h)
    window.py              chooses the steps to record in detail
    trail.py, values.py    turn the records into lines and values
    encoder.py             makes the page's data
    opening.py             chooses the line at which the page opens
    visits.py             reads the page's data as executed lines
    line_values.py        describes each line's values for `make learn`
    outcomes.py           names the values that are outcomes

reports/page/debugger/ shows the data.
"""
