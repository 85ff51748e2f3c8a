"""The one parser of durations. See docs/files.md."""

import math
import re
from datetime import timedelta

Duration = timedelta | str | float
"""A timedelta, text such as `90s`, `1h30m` or `PT5M`, or a number of seconds."""

_UNITS = {
    "ms|msecs?|millis|milliseconds?": 1,
    "s|secs?|seconds?": 1_000,
    # A capital M alone is a month in many programs.
    "(?-i:m)|mins?|minutes?": 60_000,
    "h|hrs?|hours?": 3_600_000,
    "d|days?": 86_400_000,
    "w|weeks?": 604_800_000,
}
_TEXT = "".join(rf"(?:(\d+(?:\.\d+)?|\.\d+) ?(?:{unit}),? *)?" for unit in reversed(_UNITS))
_ISO_8601 = r"P(?:\d+W)?(?:\d+D)?(?:T(?=.)(?:\d+H)?(?:\d+M)?(?:\d+(?:\.\d+)?S)?)?"
_CHARACTERS_MAX = 100


def read_duration(given: object) -> int | None:
    """Milliseconds, rounded up. None for anything that is not a duration."""
    ms: float | None = None
    if isinstance(given, timedelta):
        ms = given / timedelta(milliseconds=1)
    elif isinstance(given, int | float) and not isinstance(given, bool):
        ms = given * 1_000
    elif isinstance(given, str) and len(given) <= _CHARACTERS_MAX:
        ms = _read_text(given.strip())
    # As a double, 1.1 times 1,000 is slightly more than 1,100.
    return math.ceil(round(ms, 4)) if ms is not None and 0 <= ms < math.inf else None


def _read_text(text: str) -> float | None:
    if text == "0":
        return 0
    if re.fullmatch(_ISO_8601, text, re.I | re.A):
        text = text[1:].lower().replace("t", "")
    match = re.fullmatch(_TEXT, text, re.I | re.A)
    if not text or match is None:
        return None
    parts = zip(match.groups("0"), reversed(_UNITS.values()), strict=True)
    return sum(float(count) * unit_ms for count, unit_ms in parts)
