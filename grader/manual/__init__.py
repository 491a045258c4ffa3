"""Generates the parts of the manual that must agree with the code.

    make docs        references, tables and sample output (blocks.py)
    make pictures    screenshots of the real pages (pictures.py)
"""
