"""Times as people, spreadsheets and platforms write them.

    order = order_of(texts)               where days and months may be confused
    read("Thursday, 1 October 2026, 11:59 PM", order)
    read("01.10.2026 23:59", order)

A time without a zone is one of the course's. What can be read in two ways is
not read: the caller says so.
"""

from __future__ import annotations

import datetime
import re
import unicodedata
from typing import Iterable, Optional, Tuple

DAY_FIRST, MONTH_FIRST = "day", "month"
# How names of months begin, in the languages of Moodle that most people use.
_MONTHS = (
    "jan ene gen ian xan sty led oca tam ιαν янв сiч", "feb fev lut uno sub "
                                                       "hel φεβ "
    "фев лют", "mar mrz maa bre μαρ мар бер", "apr avr abr kwi dub nis huh "
                                              "απρ "
    "апр квi", "may mai mag maj mei kve tou μαι маи мая тра",
    "jun juin giu iun cze cerven cervn kes haz ιουν июн чер",
    "jul juil lug iul lip cervenc hei tem ιουλ июл лип",
    "aug aou ago agu sie srp elo αυγ авг сер",
    "sep set wrz zar syy eyl σεπ сен вер", "oct okt out ott paz rij lok eki "
                                           "οκτ "
    "окт жов", "nov lis marr kas νοε ноя лис", "dec dez dic des gru pro jou "
                                               "ara "
    "δεκ дек гру")
_OF = r"(?:\s+(?:de|of|del|di|d'))?"
_WORD = r"(?P<month>[^\W\d_]{3,})"
_NAMED = tuple(re.compile(one) for one in (
    rf"(?P<day>\d{{1,2}})(?:st|nd|rd|th|er|\.|º|°)?{_OF}\s*{_WORD}\.?,?{_OF}"
    r"\s*(?P<year>\d{4})",
    rf"{_WORD}\.?\s+(?P<day>\d{{1,2}})(?:st|nd|rd|th)?,?\s+(?P<year>\d{{4}})",
    rf"(?P<year>\d{{4}})\.?\s*{_WORD}\.?\s*(?P<day>\d{{1,2}})\b"))
_ISO = re.compile(r"(?P<year>\d{4})\s*[-/.年]\s*(?P<month>\d{1,2})\s*[-/.月]\s*"
                  r"(?P<day>\d{1,2})日?")
_NUMBERS = re.compile(r"\b(?P<one>\d{1,2})(?P<sign>[-/.])(?P<two>\d{1,2})"
                      r"(?P=sign)\s?(?P<year>\d{4}|\d\d)\b")
_CLOCK = re.compile(r"(?<!\d)(?P<hour>\d{1,2})[:.h](?P<minute>\d\d)"
                    r"(?:[:.](?P<second>\d\d))?(?:[.,]\d+)?\s*"
                    r"(?P<half>[ap]\.?\s?m\b)?", re.IGNORECASE)
_ZONE = re.compile(r"\s*(?:(?P<utc>Z|UTC|GMT)|(?P<sign>[+-])(?P<hours>\d\d):?"
                   r"(?P<minutes>\d\d))\s*\Z")
_SERIAL = re.compile(r"(\d{5})(?:[.,](\d+))?")  # Excel's: days since 1899
_EPOCH = datetime.datetime(1899, 12, 30)


def order_of(texts: Iterable[str]) -> str:
    """DAY_FIRST, MONTH_FIRST, or "" where nothing in a column tells."""
    found = set()
    for text in texts:
        numbers = _numbers(text)
        if numbers is None:
            continue
        if int(numbers["one"]) > 12 or numbers["sign"] == ".":
            found.add(DAY_FIRST)
        elif int(numbers["two"]) > 12:
            found.add(MONTH_FIRST)
    return found.pop() if len(found) == 1 else ""


def is_open(text: str, order: str) -> bool:
    """Whether a time could be of two days."""
    numbers = _numbers(text)
    return not order and numbers is not None and numbers["sign"] != "." and \
        numbers["one"].zfill(2) != numbers["two"].zfill(2) and \
        int(numbers["one"]) <= 12 and int(numbers["two"]) <= 12


def _numbers(text: str) -> "Optional[re.Match[str]]":
    return None if _ISO.search(text) else _NUMBERS.search(text)


def read(text: str, order: str = "") -> Optional[datetime.datetime]:
    """None: it is no time that is known here."""
    text = unicodedata.normalize("NFKC", text).strip()
    serial = _SERIAL.fullmatch(text)
    if serial is not None:
        share = float(f"0.{serial[2] or 0}")
        seconds = round(share * 86_400)
        return _EPOCH + datetime.timedelta(int(serial[1]), seconds)
    found = _date(text, order)
    if found is None:
        return None
    (year, month, day), rest = found
    try:
        when = datetime.datetime(year, month, day)
        return _at(when, rest)
    except ValueError:
        return None


def _date(text: str, order: str) -> Optional[Tuple[Tuple[int, int, int], str]]:
    """Year, month and day, and what is behind them."""
    for pattern in (_ISO, *_NAMED):
        found = pattern.search(text)
        month = found and _month(found["month"])
        if found and month:
            return (int(found["year"]), month, int(found["day"])), \
                text[found.end():]
    found = _NUMBERS.search(text)
    if found is None:
        return None
    one, two = int(found["one"]), int(found["two"])
    if two > 12 or order == MONTH_FIRST and found["sign"] != ".":
        one, two = two, one
    year = int(found["year"])
    return (year + 2000 * (year < 100), two, one), text[found.end():]


def _month(text: str) -> int:
    """1 to 12; 0: no month that is known."""
    if text.isdigit():
        return int(text)
    letters = plain(text)
    fits = [(len(start), at) for at, starts in enumerate(_MONTHS, 1)
            for start in starts.split() if letters.startswith(start)]
    return max(fits)[1] if fits else 0


def plain(text: str) -> str:
    """Small letters without accents."""
    return "".join(one for one in unicodedata.normalize("NFKD", text.lower())
                   if not unicodedata.combining(one)).replace("і", "i")


def _at(day: datetime.datetime, rest: str) -> datetime.datetime:
    """A time of that day. ValueError."""
    clock = _CLOCK.search(rest)
    if clock is None:
        return day
    hour = int(clock["hour"])
    if clock["half"]:
        hour = hour % 12 + 12 * (clock["half"][0] in "pP")
    when = day.replace(hour=hour, minute=int(clock["minute"]),
                       second=int(clock["second"] or 0))
    zone = _ZONE.match(rest, clock.end())
    if zone is None:
        return when
    offset = datetime.timedelta()
    if not zone["utc"]:
        offset = datetime.timedelta(hours=int(zone["hours"]),
                                    minutes=int(zone["minutes"]))
        offset = -offset if zone["sign"] == "-" else offset
    return when.replace(tzinfo=datetime.timezone(offset))
