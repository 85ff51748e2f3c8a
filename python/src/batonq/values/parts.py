"""Moves a stored value in parts, so that no server holds a whole one."""

from collections.abc import Iterable
from hashlib import sha256
from typing import Protocol
from uuid import uuid4

from ..errors import BatonError
from .opaque import Stored

_PART_BYTES = 1024 * 1024


class PartStore(Protocol):
    """The server's store of values. Both calls block, and are safe to repeat."""

    def put_part(self, value_id: str, index: int, data: bytes, /) -> None:
        """Uploads one part."""

    def get_part(self, value_id: str, index: int, /) -> bytes:
        """Downloads one part."""


def upload(store: PartStore, content: bytes) -> Stored:
    """Stores the content under a new id."""
    value_id = str(uuid4())
    view = memoryview(content)
    parts = [view[start : start + _PART_BYTES] for start in range(0, len(content), _PART_BYTES)]
    for index, part in enumerate(parts):
        store.put_part(value_id, index, bytes(part))
    return Stored(value_id, len(content), _hash(parts))


def download(store: PartStore, stored: Stored) -> bytes:
    """Returns the content. Raises `value_unreadable` if it does not match its hash."""
    starts = range(0, stored.size_bytes, _PART_BYTES)
    parts = [store.get_part(stored.id, index) for index in range(len(starts))]
    if sum(map(len, parts)) != stored.size_bytes or _hash(parts) != stored.hash:
        message = f"the stored value {stored.id} does not match its hash; restore it from a backup"
        raise BatonError("value_unreadable", message, {"valueId": stored.id})
    return b"".join(parts)


def _hash(parts: Iterable[bytes | memoryview]) -> str:
    return sha256("".join(sha256(part).hexdigest() for part in parts).encode()).hexdigest()
