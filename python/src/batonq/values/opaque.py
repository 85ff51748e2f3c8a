"""The format of opaque values, which stand for stored or encoded JSON inside a payload."""

import re
from collections.abc import Callable
from typing import NamedTuple

from ..marks import escape_names, has_data_name, unescape_names

VALUES_HEADER = ("baton-values", "references")
"""Sent by peers that understand opaque values."""

_OPAQUE = re.compile(
    rb'(?P<start>\{\s*"\$baton"\s*:\s*")(?P<tildes>~*)'
    rb"(?:stored:(?P<id>[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12})"
    rb":(?P<size>\d{1,9}):(?P<hash>[\da-f]{64})|encoded(?=:[^:]))"
    rb':(?P<key>[\w.-]{0,64}):(?P<fingerprint>[\da-f]{0,128}):(?P<base64>[A-Za-z\d+/=]*)"\s*\}'
)


class Stored(NamedTuple):
    """A reference to a value in the server's store."""

    id: str
    size_bytes: int
    hash: str


class Opaque(NamedTuple):
    """A value that is stored, encoded (it has a key id), or both."""

    stored: Stored | None
    key_id: str = ""
    fingerprint: str = ""
    base64: bytes = b""

    def text(self) -> bytes:
        """Returns the value as it is written in a payload."""
        kind = "stored:{}:{}:{}".format(*self.stored) if self.stored else "encoded"
        head = f"{kind}:{self.key_id}:{self.fingerprint}:".encode()
        return b'{"$baton":"%b%b"}' % (head, self.base64)


def has_marker(payload: bytes) -> bool:
    """A cheap test: without the marker, there is nothing to open, escape or unescape."""
    return b'$baton"' in payload or has_data_name(payload)


def has_opaque(payload: bytes) -> bool:
    """Whether opening the payload needs a store or a codec."""
    return bool(_values_in(payload))


def stored_bytes(payload: bytes) -> int:
    """Returns how much opening the payload downloads."""
    return sum(value.stored.size_bytes for value in _values_in(payload) if value.stored)


def as_opaque(payload: bytes) -> Opaque | None:
    """Returns the opaque value that is the whole payload, if there is one."""
    match = _OPAQUE.fullmatch(payload)
    return _value_of(match) if match and not match["tildes"] else None


def escape(json: bytes) -> bytes:
    """Marks user data that looks like an opaque value or a mark."""
    if not has_marker(json):
        return json
    json = escape_names(json)
    return _OPAQUE.sub(lambda match: match["start"] + b"~" + match[0][len(match["start"]) :], json)


def unescape(payload: bytes, content_of: Callable[[Opaque], bytes] = Opaque.text) -> bytes:
    """Undoes `escape`, and replaces each opaque value. By default they stay."""

    def replace(match: re.Match[bytes]) -> bytes:
        if match["tildes"]:
            return match[0].replace(b"~", b"", 1)
        return content_of(_value_of(match))

    return _OPAQUE.sub(replace, unescape_names(payload)) if has_marker(payload) else payload


def _values_in(payload: bytes) -> list[Opaque]:
    if not has_marker(payload):
        return []
    return [_value_of(match) for match in _OPAQUE.finditer(payload) if not match["tildes"]]


def _value_of(match: re.Match[bytes]) -> Opaque:
    stored = None
    if match["id"]:
        stored = Stored(match["id"].decode(), int(match["size"]), match["hash"].decode())
    return Opaque(stored, match["key"].decode(), match["fingerprint"].decode(), match["base64"])
