"""An upload is what its bytes and its owner say."""

import io
import tarfile
import zipfile

from intake_class import IntakeClass


def zipped(score):
    data = io.BytesIO()
    with zipfile.ZipFile(data, "w") as archive:
        archive.writestr("1-rpc/a.c", f"int score = {score};")
    return data.getvalue()


class Archives(IntakeClass):
    def test_a_tar_is_a_tar_whatever_its_members_are(self):
        (self.folder / "d").mkdir()
        for student, last in ("ann", "backup.zip"), ("BZhang", "report.docx"):
            self.code(f"{student}/1-rpc/a.c", 9)
            (self.folder / student / last).write_bytes(zipped(2))
            with tarfile.open(f"d/{student}.tar", "w") as archive:
                archive.add(student)
        (self.folder / "d/cy.tar").write_bytes(zipped(9))
        self.do("d --lab rpc", None)
        self.assertEqual(self.finals(), ["9", "9", "9"])
