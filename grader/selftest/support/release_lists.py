"""The whole lists of the released kits."""

from conclave.course import releases
from paths import ROOT


def released(name, directory="solution/released"):
    """Maps each kit that has the list `name` to its lines."""
    return {kit: releases.read(ROOT / directory, kit, name)
            for kit in releases.kits(ROOT / directory, name)}
