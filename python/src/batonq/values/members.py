"""Finds the members of a JSON object or array in its text, so that numbers keep their digits."""

import re
from collections.abc import Callable, Iterable, Iterator
from json import JSONDecoder
from typing import NamedTuple

from ..errors import BatonError
from .opaque import escape

_OPENING = re.compile(rb"\s*([\[{])\s*")
_SEPARATOR = re.compile(r"\s*[,:]?\s*")
_DECODER = JSONDecoder(parse_int=len, parse_float=len)  # Numbers are only skipped.


class Member(NamedTuple):
    """Where a value is, in bytes. In an array it has no name."""

    start: int
    end: int
    name: str | None


def members_of(json: bytes) -> Iterator[Member]:
    """Yields the members of the outermost object or array. Only ASCII names are exact."""
    opening = _OPENING.match(json)
    if opening is None:
        return
    text = json.decode("latin-1")  # One character for each byte.

    def next_after(end: int) -> int:
        separator = _SEPARATOR.match(text, end)
        return separator.end() if separator else end

    at, name = opening.end(), None
    try:
        while text[at] not in "]}":
            if opening[1] == b"{":
                name, end = _DECODER.raw_decode(text, at)
                at = next_after(end)
            end = _DECODER.raw_decode(text, at)[1]
            yield Member(at, end, name)
            at = next_after(end)
    except ValueError, IndexError, RecursionError:
        raise BatonError("malformed_json", f"expected valid JSON at byte {at}") from None


def replace_members(
    json: bytes, members: Iterable[Member], replace: Callable[[bytes, str | None], bytes]
) -> bytes:
    """Replaces each member by `replace(its JSON, its name)`, and escapes the rest."""
    pieces, done = [], 0
    for start, end, name in sorted(members):
        pieces += [escape(json[done:start]), replace(json[start:end], name)]
        done = end
    return b"".join([*pieces, escape(json[done:])])
