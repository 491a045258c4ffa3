"""The one parser for dates and times in every file of a course.

    hints = hints_of(column)       what the other cells of a column settle
    read("Thursday, 1 October 2026, 11:59 PM", hints)

A time is read completely or refused: every word must have a meaning, and all
meanings together must leave exactly one day. The result is a date if the text
has no time of day, and has a time zone only if the text names one.
"""

from __future__ import annotations

import datetime
import re
import unicodedata
import zoneinfo
from dataclasses import dataclass
from typing import Iterable

from . import calendars
from .calendars import plain

DAY_FIRST, MONTH_FIRST = "day", "month"
Time = datetime.datetime | datetime.date
Days = dict[datetime.date, set[str]]  # each reading, and its languages

_EXAMPLE = "write it like 2026-10-01 23:59"
_MAX_LENGTH = 200
_YEARS = range(1990, 2100)
_OF = r"(?:(?:de|of|del|di)\s+|d['’])?"
_MONTH = r"(?P<month>[^\W\d_]{3,})"
_DAY = r"(?P<day>\d\d?)(?:st|nd|rd|th|er|o)?"
_DATES = tuple(re.compile(rf"(?<![\d:]){one}(?![\d:])") for one in (
    r"(?P<year>\d{4})\s*[-/.年년]\s*(?P<month>\d\d?)\s*[-/.月월]\s*"
    r"(?P<day>\d\d?)[日일]?",
    r"(?P<year>\d{4})(?P<month>\d\d)(?P<day>\d\d)",
    rf"{_DAY}[.°]?[\s/-]*{_OF}{_MONTH}\.?[\s,/-]*{_OF}(?P<year>\d{{4}})",
    rf"{_MONTH}\.?[\s/-]*{_DAY}[\s,/-]+(?P<year>\d{{4}})",
    rf"(?P<year>\d{{4}})[.\s/-]*{_MONTH}[.\s/-]*(?P<day>\d\d?)",
    rf"(?P<day>\d\d?)-{_MONTH}-(?P<year>\d\d)",
    r"(?P<one>\d\d?)(?P<sign>[-/.]) ?(?P<two>\d\d?)(?P=sign) ?"
    r"(?P<year>\d{4})",
    r"(?P<one>\d\d?)(?P<sign>[/.])(?P<two>\d\d?)(?P=sign)(?P<year>\d\d)"))
_MORNING = r"a\.?\s?m\.?|π\.?μ\.?|oo|上午|午前|오전"
_EVENING = r"p\.?\s?m\.?|μ\.?μ\.?|os|下午|午後|오후"
_HALF = re.compile(rf"(?<![a-z])(?:{_MORNING}|(?P<late>{_EVENING}))(?![a-z])")
_CLOCKS = tuple(re.compile(rf"(?<![\d+-]){one}(?!\d)") for one in (
    r"(?P<hour>\d\d?)(?::|\.| ?h ?|[時时시] ?)(?P<minute>\d\d)[分분]?"
    r"(?:[:.](?P<second>\d\d)(?:[.,]\d+)?)?",
    r"(?<=t)(?P<hour>\d\d)(?:(?P<minute>\d\d)(?P<second>\d\d)?)?",
    r"(?P<hour>\d\d?)(?= ?(?:h|uhr|uur|o'clock)\b)"))
_HOUR = re.compile(r"(?<![\d+-])(?P<hour>\d\d?)(?!\d)")  # next to am or pm
_OFFSET = re.compile(r"\s*(?:utc|gmt)?\s*(?P<sign>[+-])(?P<hours>\d\d?)"
                     r"(?::?(?P<minutes>\d\d))?(?!\d)")
_ZONE_NAME = re.compile(r"\b[A-Z][a-z]+(?:/[A-Z][A-Za-z_-]+){1,2}")
_FIXED_ZONES = {"z": 0, "utc": 0, "gmt": 0, "aoe": -12}
# People write EST all year. These count only on a day when they are in force.
_SEASONAL_ZONES = {
    name: zone for zone, names in (
        ("America/New_York", "est edt"), ("America/Chicago", "cdt"),
        ("America/Denver", "mst mdt"), ("America/Los_Angeles", "pst pdt"),
        ("Europe/Berlin", "cet cest")) for name in names.split()}
_FILLERS = frozenset(plain(
    "t at on the um den am uhr à le a las la les às alle ore om uur kl klo o "
    "godz r u v god godine h o'clock feira г в о р").split())
_SERIAL = re.compile(r"(\d{5})(?:[.,](\d+))?")  # Excel's: days since 1899
_EPOCH = datetime.datetime(1899, 12, 30)


class BadTime(Exception):
    """Why a text is not exactly one time. A second argument says how to
    correct it."""

    def __str__(self) -> str:
        return "; ".join(self.args)


@dataclass(frozen=True)
class Hints:
    """What is known about how a file writes its dates."""

    order: str = ""  # DAY_FIRST or MONTH_FIRST, for dates such as 1/2/2026
    languages: frozenset[str] = calendars.LANGUAGES


def hints_of(texts: Iterable[str], order: str = "") -> Hints:
    """What the dates of one file have in common. order is from --dates."""
    orders, languages = set(), set(calendars.LANGUAGES)
    for text in texts:
        try:
            date, rest = _find_date(_normal(text))
        except BadTime:
            continue
        if "sign" in date and date["sign"] != ".":
            if int(date["one"]) > 12:
                orders.add(DAY_FIRST)
            if int(date["two"]) > 12:
                orders.add(MONTH_FIRST)
        elif date.get("month", "").isalpha():
            languages &= set(calendars.months(date["month"]))
    return Hints(order or (orders.pop() if len(orders) == 1 else ""),
                 frozenset(languages) or calendars.LANGUAGES)


def read(text: str, hints: Hints = Hints()) -> Time:
    """The time that a text means. BadTime quotes the text."""
    try:
        return _read(text, hints)
    except BadTime as error:
        raise BadTime(f"cannot read the time '{text}': {error.args[0]}",
                      *error.args[1:]) from None


def is_clock(text: str) -> bool:
    """Whether a text is a time of day without a date."""
    try:
        return isinstance(read(f"2026-01-01 {text}"), datetime.datetime)
    except BadTime:
        return False


def from_iso(text: str) -> Time:
    """A time that was stored with isoformat()."""
    return datetime.datetime.fromisoformat(text) if "T" in text else \
        datetime.date.fromisoformat(text)


def earliest(time: Time, zone: datetime.tzinfo | None) -> datetime.datetime:
    """The first moment that a time can mean; in zone, unless it has one."""
    return _moment(time, datetime.time(), zone)


def latest(time: Time, zone: datetime.tzinfo | None) -> datetime.datetime:
    """The last moment: a deadline without a time is the end of its day."""
    return _moment(time, datetime.time(23, 59, 59), zone)


def _moment(time: Time, clock: datetime.time, zone: datetime.tzinfo | None
            ) -> datetime.datetime:
    if not isinstance(time, datetime.datetime):
        time = datetime.datetime.combine(time, clock)
    return time if time.tzinfo else time.replace(tzinfo=zone)


def _normal(text: str) -> str:
    return " ".join(plain(unicodedata.normalize("NFKC", text[:_MAX_LENGTH]))
                    .replace("−", "-").split())


def _read(text: str, hints: Hints) -> Time:
    if len(text) > _MAX_LENGTH:
        raise BadTime("it is too long", _EXAMPLE)
    serial = _SERIAL.fullmatch(text.strip())
    if serial is not None:
        return _from_serial(serial)
    named = _ZONE_NAME.search(text)
    date, rest = _find_date(_normal(_ZONE_NAME.sub(" ", text, 1)))
    clock, offset, rest = _find_clock(rest)
    words = [word for word in re.findall(r"[^\s,.;()@·|–—-]+", rest)
             if word not in _FILLERS]
    zones = [word for word in words
             if word in _FIXED_ZONES or word in _SEASONAL_ZONES]
    day = _only_day(_days(date, hints), [word for word in words
                                         if word not in zones], hints, date)
    zone_count = len(zones) + (named is not None) + (offset is not None)
    if zone_count > 1:
        raise BadTime("it names more than one time zone")
    if clock is None and not zone_count:
        return day
    if clock is None:
        raise BadTime("it has a time zone but no time of day",
                      "add one, such as 23:59")
    when = datetime.datetime.combine(day, datetime.time()) + clock
    if named is not None or zones:
        return _in_zone(when, named[0] if named else zones[0])
    return when.replace(tzinfo=offset)


def _from_serial(serial: "re.Match[str]") -> Time:
    when = _EPOCH + datetime.timedelta(
        int(serial[1]), round(float(f"0.{serial[2] or 0}") * 86_400))
    if when.year not in _YEARS:
        raise BadTime("it is a number, not a date", _EXAMPLE)
    return when if serial[2] else when.date()


def _find_date(text: str) -> tuple[dict[str, str], str]:
    """The fields of the date, and the text without it."""
    unknown = ""
    for pattern in _DATES:
        for found in pattern.finditer(text):
            month = found.groupdict().get("month", "1")
            if month.isdigit() or calendars.months(month):
                return found.groupdict(), \
                    f"{text[:found.start()]} | {text[found.end():]}"
            unknown = unknown or month
    raise BadTime((f"'{unknown}' is not a known month name" if unknown else
                   "it has no complete date with day, month and year"),
                  _EXAMPLE)


def _find_clock(text: str) -> tuple[datetime.timedelta | None,
                                    datetime.tzinfo | None, str]:
    """The time since midnight, its UTC offset, and the remaining text."""
    if "midnight" in text:
        raise BadTime("midnight can be the start or the end of a day",
                      "write 00:00 or 23:59")
    text = re.sub(r"\b(12(:00)? )?noon\b", "12:00", text)
    # Before the date, "am" is German for "on".
    half = _HALF.search(text, 2 if text.startswith("am ") else 0)
    if half is not None:
        text = f"{text[:half.start()]} {text[half.end():]}"
    found = next(filter(None,
                        (one.search(text)
                         for one in (*_CLOCKS, *([_HOUR] if half else [])))),
                 None)
    if found is None:
        if half is not None:
            raise BadTime(f"'{half[0]}' has no hour", _EXAMPLE)
        return None, None, text
    hour, minute, second = (int(found.groupdict().get(name) or 0)
                            for name in ("hour", "minute", "second"))
    if (hour, minute, second) > (24, 0, 0) or max(minute, second) > 59 or \
            half is not None and (hour in (0, 24) if half["late"]
                                  else hour > 12):
        raise BadTime("there is no such time of day")
    if half is not None:
        hour = hour % 12 + (12 if half["late"] else 0)
    offset, after = _find_offset(text[found.end():])
    return (datetime.timedelta(hours=hour, minutes=minute, seconds=second),
            offset, f"{text[:found.start()]} {after}")


def _find_offset(text: str) -> tuple[datetime.tzinfo | None, str]:
    found = _OFFSET.match(text)
    if found is None:
        return None, text
    hours, minutes = int(found["hours"]), int(found["minutes"] or 0)
    if hours > 14 or minutes > 59:
        raise BadTime(f"'{found[0].strip()}' is not a UTC offset")
    offset = datetime.timedelta(hours=hours, minutes=minutes)
    return (datetime.timezone(-offset if found["sign"] == "-" else offset),
            text[found.end():])


def _in_zone(when: datetime.datetime, name: str) -> datetime.datetime:
    if name in _FIXED_ZONES:
        return when.replace(tzinfo=datetime.timezone(
            datetime.timedelta(hours=_FIXED_ZONES[name])))
    try:
        when = when.replace(tzinfo=zoneinfo.ZoneInfo(
            _SEASONAL_ZONES.get(name, name)))
    except (zoneinfo.ZoneInfoNotFoundError, ValueError, OSError):
        raise BadTime(f"unknown time zone '{name}'") from None
    if name not in _SEASONAL_ZONES:
        return when
    for reading in (when, when.replace(fold=1)):
        if reading.tzname() == name.upper():
            return reading
    raise BadTime(f"{name.upper()} is not in force on that day "
                  f"({when.tzname()} is)",
                  "correct or remove the time zone")


def _days(date: dict[str, str], hints: Hints) -> Days:
    """Every existing day that the fields can mean."""
    everywhere = calendars.LANGUAGES
    readings: list[tuple[int, int, frozenset[str]]] = []
    if "sign" in date:
        one, two = int(date["one"]), int(date["two"])
        order = DAY_FIRST if date["sign"] == "." else hints.order
        if order != MONTH_FIRST:
            readings.append((two, one, everywhere))
        if order != DAY_FIRST:
            readings.append((one, two, everywhere))
    elif date["month"].isdigit():
        readings.append((int(date["month"]), int(date["day"]), everywhere))
    else:
        readings += [(month, int(date["day"]), frozenset([language]))
                     for language, months
                     in calendars.months(date["month"]).items()
                     for month in months]
    year = int(date["year"]) + (2000 if len(date["year"]) == 2 else 0)
    days: Days = {}
    for month, day, languages in readings if year in _YEARS else ():
        try:
            days.setdefault(datetime.date(year, month, day), set()).update(
                languages)
        except ValueError:
            continue
    if not days:
        raise BadTime("there is no such day" + (
            f" if the {order} comes first" if "sign" in date and order
            else ""))
    return days


def _only_day(days: Days, words: list[str], hints: Hints,
              date: dict[str, str]) -> datetime.date:
    """The one reading that fits the weekday and the file's language."""
    for at, word in enumerate(words):
        weekdays = calendars.weekdays(word.replace("'", "").replace("ʼ", ""))
        if at or not weekdays:
            raise BadTime(f"unexpected '{word}'", _EXAMPLE)
        fitting = {day: {one for one in languages
                         if day.isoweekday() in weekdays.get(one, ())}
                   for day, languages in days.items()}
        # A site without the locale prints English months beside its weekdays.
        if not any(set(weekdays) & one for one in days.values()):
            fitting = {day: days[day] for day in days if any(
                day.isoweekday() in one for one in weekdays.values())}
        if not any(fitting.values()):
            raise BadTime(f"the weekday does not match: {min(days):%d %B %Y} "
                          f"is a {min(days):%A}")
        days = {day: one for day, one in fitting.items() if one}
    left = sorted(day for day in days if days[day] & hints.languages) or \
        sorted(days)
    if len(left) > 1:
        raise BadTime(f"it may be {left[0]:%d %B} or {left[1]:%d %B}",
                      ("use --dates day or --dates month to say which comes "
                       "first in a table, or "
                       if "sign" in date else "") + _EXAMPLE)
    return left[0]
