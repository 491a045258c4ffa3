"""Text of files that spreadsheets save, in any country.

    found = decode(data)
    found.text.encode(found.name, ERRORS) == data

Excel saves UTF-8 with a mark, UTF-16, or the code page of the country, which
the file does not name. The page is told by its letters: in the right one,
names are of one language. That is a guess, so the caller says what was taken
(is_guess).
"""

from __future__ import annotations

import contextlib
import re
import unicodedata
from dataclasses import dataclass

ERRORS = "surrogateescape"
_MARKS = (("utf-16-le", b"\xff\xfe"), ("utf-16-be", b"\xfe\xff"))
_SAMPLE_BYTES = 8192  # from which the code page is guessed
# Text with letters beyond ASCII. A space is never half of a character.
_FOREIGN = re.compile(rb"(?<![^\0- ])[!-\x7f]*[\x80-\xff][^\0- ]*")
_WORD = re.compile(r"[^\W\d_]+")
# Excel's pages, and the letters beyond a to z of the languages that use them.
_LATIN = {
    "cp1252": ("äöüßé", "éèêëàâçîïôûùüÿœæ", "áéíóúñüºª", "áâãàçéêíóôõúü",
               "åäöæøéü", "àèéìíòù", "áðéíóúýþæö", "éëïöüáóè"),
    "cp1250": ("ąćęłńóśźż", "áčďéěíňóřšťúůýžäôĺľŕ", "áéíóöőúüű", "čćđšž",
               "ăâîșțşţ"),
    "cp1254": ("ğışçöüâîûİ",),
    "cp1257": ("ąčęėįšųūž", "āčēģīķļņšūž", "äõöüšž"),
}
# Of other alphabets, the letters of which every third or so is one.
_VOWELS = {"cp1251": "аеёиоуыэюяіїє", "cp1253": "αεηιουωάέήίόύώϊ",
           "cp1255": "", "cp1256": "", "cp874": "", "cp932": "", "gb18030": "",
           "big5": "", "cp949": ""}


@dataclass(frozen=True)
class Decoded:
    """A file's text, marks included."""

    text: str
    name: str               # of the encoding
    is_guess: bool = False  # the file does not name it, and it matters


def decode(data: bytes, name: str = "") -> Decoded:
    """As what the file says, or as what it is called. LookupError: there is no
    such encoding; UnicodeDecodeError: it is another."""
    if name:
        return Decoded(data.decode(name), name)
    for wide, mark in _MARKS:
        if data.startswith(mark) and len(data) % 2 == 0:
            return Decoded(data.decode(wide, "surrogatepass"), wide)
    if len(data) % 2 == 0 and len(data) > 3 and not any(data[1:40:2]):
        return Decoded(data.decode("utf-16-le", "surrogatepass"), "utf-16-le")
    try:
        return Decoded(data.decode("utf-8"), "utf-8")
    except UnicodeDecodeError:
        return _guess(data)


def _guess(data: bytes) -> Decoded:
    """For data that is not valid UTF-8."""
    good = len(data.decode("utf-8", "ignore"))
    strays = len(data.decode("utf-8", ERRORS)) - good
    if good - len(data.decode("ascii", "ignore")) <= strays:
        sample = _sample(data)
        fits = {page: _fits(sample, page) for page in (*_LATIN, *_VOWELS)}
        for page in sorted(fits, key=lambda page: -fits[page]):
            with contextlib.suppress(UnicodeError):
                text = data.decode(page)
                if fits[page] > 0 and text.encode(page) == data:
                    return Decoded(text, page, True)
    return Decoded(data.decode("utf-8", ERRORS), "utf-8", True)


def _sample(data: bytes) -> bytes:
    """A small file, or the first words of a large one that are not ASCII."""
    if len(data) <= _SAMPLE_BYTES:
        return data
    sample = b""
    for found in _FOREIGN.finditer(data):
        sample += found[0][:_SAMPLE_BYTES] + b" "
        if len(sample) > _SAMPLE_BYTES:
            break
    return sample


def _fits(data: bytes, page: str) -> float:
    """How far a text in a code page looks like names: from 0 to 1."""
    text = data.decode(page, "ignore")
    letters = [one for one in text
               if one >= "\x80" and one not in "’‘“”–—€\xa0"]
    if not letters:
        return 0.0
    if page in _LATIN:
        shares = [sum(one in usual or one.lower() in usual for one in letters)
                  / len(letters) for usual in _LATIN[page]]
        # Where every letter has an accent, it is another alphabet.
        words = [word for word in _WORD.findall(text) if len(word) > 2]
        odd = sum(all(one >= "\x80" for one in word) or
                  word[1:].lower() != word[1:] and word.upper() != word
                  for word in words)
        return max(shares) * (1 - odd / max(1, len(words)))
    known = sum(unicodedata.category(one) in ("Ll", "Lu", "Lo", "Mn")
                for one in letters) / len(letters)
    mixed = sum(any(one.isascii() for one in word)
                for word in _WORD.findall(text) if not word.isascii())
    vowels = _VOWELS[page]
    if vowels and (
            sum(one.lower() in vowels for one in letters) * 4 < len(letters)
            or any(word not in (word.capitalize(), word.upper())
                   for word in _WORD.findall(text) if not word.isascii())):
        return 0.1
    return 0.95 * known if not mixed else 0.05
