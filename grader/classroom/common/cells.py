"""Numbers and ids in the forms that spreadsheets write them."""

from __future__ import annotations

import decimal
import re
import unicodedata

_NUMBER = re.compile(
    r"\+?(\d{1,20}([.,]\d{0,20})?|[.,]\d{1,20})(E[+-]?\d\d?)?",
    re.IGNORECASE | re.ASCII)
_GROUPED = re.compile(r"\d{1,3}([.,' ])\d{3}(?:\1\d{3})*", re.ASCII)
_AS_TEXT = re.compile(r"'(.+)|=\"(.*)\"")  # how a sheet keeps leading zeros
_SCIENTIFIC = re.compile(r"\d(?:[.,](\d{1,20}))?E\+(\d\d?)", re.I | re.ASCII)


def _bare(text: str) -> str:
    text = unicodedata.normalize("NFKC", text)  # full-width digits
    found = _AS_TEXT.fullmatch(text)
    return (found[1] or found[2]).strip() if found else text


def number(text: str) -> float | None:
    """17.5, 17,5 or 1.75E+01; None for anything else, such as -1."""
    text = _bare(text)
    return round(float(text.replace(",", ".")), 9) \
        if _NUMBER.fullmatch(text) else None


def signed_number(text: str) -> float | None:
    """The same, or a negative number with any of the usual minus signs."""
    found = re.fullmatch(r"[-−–] ?([^+]+)", _bare(text))
    value = number(found[1] if found else text)
    return -value if found and value else value


def identifier(text: str) -> str:
    """An id without the formatting of a number: 41005.0 and 4.1005E+04 are
    41005. An id that has lost digits stays as it is."""
    text = _bare(text)
    if _SCIENTIFIC.fullmatch(text) and not has_lost_digits(text):
        return f"{decimal.Decimal(text.replace(',', '.')).normalize():f}"
    found = re.fullmatch(r"(\d+)[.,]0+", text)
    return found[1] if found and not _GROUPED.fullmatch(text) else text


def digits(text: str) -> str:
    """The same, and without the separators of 41,005."""
    text = identifier(text)
    return re.sub(r"\D", "", text) if _GROUPED.fullmatch(text) else text


def has_lost_digits(text: str) -> bool:
    """Whether an id was rounded, as 41005 is in 4.10E+04."""
    found = _SCIENTIFIC.fullmatch(text)
    return found is not None and len(found[1] or "") < int(found[2])
