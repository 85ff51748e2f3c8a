"""From the user's JSON to a payload: encodes it, and stores what is too large for a message."""

import re
from base64 import b64encode
from heapq import nlargest
from typing import NamedTuple

from ..errors import BatonError
from ..secret_text import replace_references
from .codec import Codec
from .members import members_of, replace_members
from .opaque import Opaque, escape, has_marker
from .parts import PartStore, upload

PAYLOAD_BYTES_MAX_DEFAULT = 1024 * 1024
"""The limit that applies until a server has reported its own."""

_REFERENCE_BYTES_MAX = 330  # An opaque value without its content is shorter.
_MEMBERS_STORED_MAX = 16
_PAYLOAD_NAMES = ("input", "payload", "value")
_CONTAINER_NAMES = (None, "jobs", "runs", "to", "start")


class ValueLimits(NamedTuple):
    """The server's answer to `GetLimits`."""

    payload_bytes_max: int
    value_bytes_max: int


def is_plain(json: bytes, payload_bytes_max: int, codec: Codec | None) -> bool:
    """A cheap test for JSON that sealing would not change."""
    is_encoded = codec is not None and codec.key_id is not None
    return not is_encoded and len(json) <= payload_bytes_max and not has_marker(json)


class Sealer(NamedTuple):
    """Seals payloads. Raises `payload_too_large`, `opaque_value` and the errors of the store."""

    store: PartStore
    limits: ValueLimits
    codec: Codec | None = None
    is_compared: bool = False
    """The server compares the value with earlier requests. Only then does it get a fingerprint."""
    names_secrets: bool = False
    """The value is a job's input, in which the server would fill in secrets."""

    def seal(self, json: bytes, field: str = "input") -> bytes:
        """Returns the payload for one value. `field` names it in errors."""
        payload_bytes_max, value_bytes_max = self.limits
        bytes_max = max(payload_bytes_max, value_bytes_max)
        if len(json) > bytes_max:
            raise BatonError(
                "payload_too_large",
                f"{field} must be at most {bytes_max} bytes, got {len(json)}; "
                "the server's setting is BATON_VALUE_BYTES_MAX",
                {"field": field, "bytes": len(json), "bytesMax": bytes_max},
            )
        if self.codec is not None and self.codec.key_id is not None:
            return self._opaque(json)
        if len(json) <= payload_bytes_max:
            return escape(json)
        # Only the largest members are stored, so that templates and limit keys can read the rest.
        largest = nlargest(_MEMBERS_STORED_MAX, members_of(json), lambda one: one.end - one.start)
        left_bytes = len(json)
        for count, member in enumerate(largest, 1):
            left_bytes -= member.end - member.start - _REFERENCE_BYTES_MAX
            if left_bytes <= payload_bytes_max / 2:
                return replace_members(json, largest[:count], lambda one, _: self._opaque(one))
        return self._opaque(json)

    def seal_members(self, request: bytes) -> bytes:
        """Seals `input`, `payload` and `value` in the JSON of a request, and escapes the rest."""

        def replace(json: bytes, name: str | None) -> bytes:
            return self.seal(json, name) if name in _PAYLOAD_NAMES else self.seal_members(json)

        names = _PAYLOAD_NAMES + _CONTAINER_NAMES
        members = (member for member in members_of(request) if member.name in names)
        return replace_members(request, members, replace)

    def place(self, encoded: bytes, key_id: str, fingerprint: str) -> bytes:
        """Returns the opaque value of encoded bytes: in place if it fits, otherwise stored."""
        if len(encoded) * 4 / 3 + _REFERENCE_BYTES_MAX <= self.limits.payload_bytes_max:
            return Opaque(None, key_id, fingerprint, b64encode(encoded)).text()
        return Opaque(upload(self.store, encoded), key_id, fingerprint).text()

    def _opaque(self, json: bytes) -> bytes:
        if self.names_secrets:
            json = without_secret_escapes(json)
        if self.codec is None or self.codec.key_id is None:
            return Opaque(upload(self.store, json)).text()
        fingerprint = self.codec.fingerprint(json)[:32].hex() if self.is_compared else ""
        return self.place(self.codec.encode(json), self.codec.key_id, fingerprint)


def without_secret_escapes(json: bytes) -> bytes:
    """Unescapes `$${secret.name}` in an input that the server cannot read. Refuses references."""

    def replace(match: re.Match[str]) -> str:
        if match[1]:
            return match[0][1:]
        raise BatonError(
            "opaque_value",
            f"the server cannot fill {match[0][:200]} into a value that is encrypted or "
            "stored by reference; name it in a small member of an input without a codec",
        )

    return replace_references(json, replace)
