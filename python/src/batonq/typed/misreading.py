"""Refuses JSON from another language that Pydantic would silently read as another value.

An object with a mark is not checked: only Python writes marks, and it has read the value back.
"""

import re
from collections.abc import Mapping, Set
from datetime import datetime, timedelta
from decimal import Decimal
from typing import Any

from ..errors import BatonError
from ..marks import read_marked
from ..warn_once import warn_once
from .binary import BASE64_CONFIG
from .difference import is_rounded
from .leaves import Leaf, leaves

_BASE64 = re.compile(r"[A-Za-z0-9+/]+={0,2}")
# 2**53, above which a float cannot keep every integer, has 16 digits.
_LARGE_INTEGER = re.compile(rb"(?<![\d.])\d{16}")
_LONG_NUMBER = re.compile(rb"-?\d[\d.]{16,}(?:[eE][-+]?\d+)?")
_NANOSECONDS = re.compile(rb":\d\d\.\d{6}0*[1-9]")


class Misread(BatonError):
    """Pydantic accepts the JSON, but its sender may have meant another value."""


def may_misread(kinds: Set[str], text: bytes) -> bool:
    """A quick test, so that most values need no second walk. `kinds` are Pydantic's types."""
    return bool(
        "bytes" in kinds
        or "timedelta" in kinds
        or ("float" in kinds and _LARGE_INTEGER.search(text))
        or ("decimal" in kinds and _LONG_NUMBER.search(text))
        or ("datetime" in kinds and _NANOSECONDS.search(text))
    )


def check_reading(name: str, value: object, text: bytes, config: Mapping[str, Any]) -> None:
    """Raises `Misread` unless the value is what the sender of this JSON must have meant."""
    rounded = _rounded_numbers(text)
    for leaf in leaves(value, [read_marked(text)], name, config):
        if problem := _problem_of(leaf, rounded):
            raise Misread(f"invalid_{name}", f"{leaf.path}: {problem}")
        # A refusal would hit nearly every `time.Now()` of Go.
        if isinstance(leaf.value, datetime) and _NANOSECONDS.search(ascii(leaf.json).encode()):
            warn_once(
                f"A time in the {name} has nanoseconds, and a datetime keeps only microseconds; "
                "send a time that is truncated to microseconds, or annotate it as str"
            )


def _rounded_numbers(text: bytes) -> set[float]:
    """What Pydantic makes of the fractions that have too many digits for a float."""
    words = [word.decode() for word in _LONG_NUMBER.findall(text) if word.count(b".") == 1]
    return {float(word) for word in words if Decimal(repr(float(word))) != Decimal(word)}


def _problem_of(leaf: Leaf, rounded: Set[float]) -> str | None:
    given = leaf.json
    if isinstance(leaf.value, Decimal) and type(given) is float and given in rounded:
        return "this number has too many digits to be read exactly; send it as a string"
    if hasattr(leaf.value, "get_secret_value"):
        secret = leaf.value.get_secret_value()
        leaf = leaf._replace(value=secret, among=(secret,))
    if type(leaf.value) is bytes and type(given) is str and _is_base64_read_as_text(leaf):
        return (
            "cannot tell whether this string is Base64 or text; give its class the config "
            f'{BASE64_CONFIG}, or val_json_bytes="utf8" if it is text'
        )
    if type(given) is not int:
        return None
    if isinstance(leaf.value, timedelta) and _is_read_as_seconds(leaf):
        return (
            "an integer has no unit, and Go's time.Duration counts nanoseconds; "
            'send an ISO 8601 duration such as "PT90S", or annotate it as int'
        )
    if type(leaf.value) is float and _is_read_as_rounded(leaf):
        return "a float would round this integer; annotate it as int"
    return None


def _is_base64_read_as_text(leaf: Leaf) -> bool:
    """Go sends Base64, and SDKs up to 0.5 have stored text. Some strings can be either."""
    given = leaf.json
    if leaf.config.get("val_json_bytes") == "utf8" or len(given) % 4:
        return False
    return _BASE64.fullmatch(given) is not None and given.encode() in leaf.among


def _is_read_as_seconds(leaf: Leaf) -> bool:
    """False if the class writes seconds, or if a user's validator has given the number a unit."""
    from pydantic import TypeAdapter

    form = leaf.config.get("ser_json_temporal") or leaf.config.get("ser_json_timedelta")
    if leaf.json == 0 or form in ("seconds", "float"):
        return False
    try:
        return TypeAdapter(timedelta).validate_python(leaf.json) in leaf.among
    except ValueError, OverflowError:
        return False


def _is_read_as_rounded(leaf: Leaf) -> bool:
    """Go and JavaScript write a float below 1e21 as its shortest digits, padded with zeros."""
    number = float(Decimal(leaf.json))
    is_a_float = Decimal(repr(number)) == leaf.json
    return not is_a_float and is_rounded(leaf.json, number) and number in leaf.among
