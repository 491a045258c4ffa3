"""The kit's labs, so that no self-test has to list them."""

from basics import lab_names, strays
from paths import ROOT

# A course's own labs need not meet the kit's conventions.
FOLDERS = [folder for folder in lab_names.folders_in(ROOT / "labs")
           if lab_names.number_of(folder) <= 12
           or folder in strays.yielding()]


def names_in(tree):
    """The names of the labs that have a node, in this kit or a release."""
    return {lab_names.name_of(path.parent.name)
            for path in tree.glob("labs/*/lab.mk")}
