r"""Keeps marks, the type notes of docs/protocol.md, apart from users' data of the same name.

A user who could write a mark would control which objects a handler gets. So a data key named
`$batonq` is always spelled differently from a mark:

|      | parsed      | in this SDK's JSON | in a payload, which servers parse |
|------|-------------|--------------------|-----------------------------------|
| mark | `MARK`      | `"$batonq"`        | `"$batonq"`                       |
| data | `"$batonq"` | `"\u0024batonq"`   | `"$batonq~"`                      |
"""

import json
import os
import re
from collections.abc import Callable
from itertools import repeat
from typing import Any

NAME = "$batonq"
MARK_START = b'"$batonq":{'
DATA_START = rb'"\u0024batonq":{'


class _MarkKey(str):
    """Equals no other string, so no parser or user can make it."""

    __hash__ = str.__hash__

    def __eq__(self, other: object) -> bool:
        return self is other

    def __ne__(self, other: object) -> bool:
        return self is not other

    def __reduce__(self) -> str:
        return "MARK"


MARK: str = _MarkKey(NAME)
"""The key of a mark.

Its members: `unset` (fields that were not set), `types` (lists of a path, a class and its declared
base), `like` (the class of a message), `lost` (why a result is missing), and `value` (the marked
value, if that is not an object).
"""

_MEMBERS = {"unset": list, "types": list, "like": str, "lost": str, "value": object}


class _Pairs(list[tuple[str, Any]]):
    """The members of an object, of which two can have one name."""


def _any_spelling(text: str) -> bytes:
    return b"".join(rb"(?:[%c]|\\u(?i:%04x))" % (letter, letter) for letter in text.encode())


# Inside a string, a quote has a backslash before it.
_WRITTEN = re.compile(r'(?<=[{,])"\$batonq":')
_MARK = re.compile(rb'(?<=[{,])"\$batonq":\{')
# The text ends after the name if the mark itself is stored by reference.
_DATA = re.compile(
    rb'([{,]\s*)(?!"\$batonq":(?:\{|\Z))"%b(%b*)"(?=\s*:)'
    % (_any_spelling(NAME), _any_spelling("~"))
)
_ESCAPED = re.compile(rb'([{,]\s*)"\$batonq~(~*)"(?=\s*:)')


def write_marked(value: object, encode: Callable[[object], str]) -> str:
    """JSON in which only `MARK` is spelled like a mark. `encode` writes compact JSON."""
    text = encode(value)
    if '"$batonq":' not in text:
        return text
    # Reuse `text` instead of encoding the value again, whose iterators are already exhausted.
    stand_in = os.urandom(16).hex()
    text = encode(_renamed(value, json.loads(text, object_pairs_hook=_Pairs), stand_in))
    return _WRITTEN.sub(r'"\\u0024batonq":', text).replace(stand_in, NAME)


def read_marked(text: bytes) -> Any:
    """Parses the JSON of `write_marked`. Plain `json.loads` would turn marks into data."""
    if MARK_START not in text:
        return json.loads(text)
    stand_in = os.urandom(16).hex()

    def read(members: dict[str, Any]) -> dict[str, Any]:
        if stand_in not in members:
            return members
        key = MARK if _is_mark(members[stand_in], is_alone=len(members) == 1) else NAME
        return {key if name == stand_in else name: one for name, one in members.items()}

    return json.loads(_MARK.sub(b'"%b":{' % stand_in.encode(), text), object_hook=read)


def has_data_name(text: bytes) -> bool:
    """Whether the text has a data key named like a mark. If not, escaping changes nothing."""
    return (b"$batonq" in text or rb"\u00" in text) and _DATA.search(text) is not None


def escape_names(text: bytes) -> bytes:
    def escaped(match: re.Match[bytes]) -> bytes:
        return b'%b"$batonq~%b"' % (match[1], match[2].lower().replace(rb"\u007e", b"~"))

    return _DATA.sub(escaped, text) if has_data_name(text) else text


def unescape_names(payload: bytes) -> bytes:
    return _ESCAPED.sub(rb'\1"\\u0024batonq\2"', payload) if b'"$batonq~' in payload else payload


def _renamed(value: object, written: Any, stand_in: str) -> object:
    """Rebuilds the parsed JSON `written`, with the key `stand_in` wherever `value` has `MARK`."""
    if type(written) is list:
        items = value if isinstance(value, list | tuple) else repeat(None)
        return [_renamed(*pair, stand_in) for pair in zip(items, written, strict=False)]
    if type(written) is not _Pairs:
        return written
    own = value if isinstance(value, dict) and len(value) == len(written) else {}
    # Of two members with one name, other languages keep the last. That must be the data.
    members: dict[str, object] = {stand_in: None} if MARK in own and NAME in own else {}
    for key, (name, one) in zip(own or repeat(None), written, strict=False):
        members[stand_in if key is MARK else name] = _renamed(own.get(key), one, stand_in)
    return members


def _is_mark(mark: dict[str, Any], *, is_alone: bool) -> bool:
    """Whether this has a mark's shape. SDKs before 0.4 stored user data under the same name."""
    if not mark or not all(isinstance(one, _MEMBERS.get(name, ())) for name, one in mark.items()):
        return False
    if "value" not in mark:
        return "lost" not in mark
    return is_alone and ("lost" in mark or ("types" in mark and type(mark["value"]) is not dict))
