"""What JSON costs in memory, by the server's estimate, and how much memory there is."""

import sys
from contextlib import suppress
from functools import cache
from pathlib import Path

from .operating_system import memory_limits

_NESTED_BYTES = 128
_ITEM_BYTES = 48
_PIECE_BYTES = 64 * 1024
_MEMORY_BYTES_MIN = 512 * 1024 * 1024
_CONTAINER_LIMITS = ("/sys/fs/cgroup/memory.max", "/sys/fs/cgroup/memory/memory.limit_in_bytes")


def parsed_bytes_of(text: bytes) -> int:
    """Estimates the memory of the parsed JSON, not counting the characters of its strings."""
    text = text.replace(b"\\\\", b"").replace(b'\\"', b"")
    total = quote_count = 0
    for at in range(0, len(text), _PIECE_BYTES):
        pieces = text[at : at + _PIECE_BYTES].split(b'"')
        outside = b"".join(pieces[quote_count % 2 :: 2])
        quote_count += len(pieces) - 1
        total += _NESTED_BYTES * (outside.count(b"[") + outside.count(b"{"))
        total += _ITEM_BYTES * (outside.count(b",") + outside.count(b":"))
    return total


@cache
def memory_bytes() -> int:
    """The least of the limits of the machine, the container and the process."""
    limits = [sys.maxsize, *memory_limits()]
    for name in _CONTAINER_LIMITS:
        with suppress(OSError, ValueError):  # There is no container, or it has no limit.
            limits.append(int(Path(name).read_text("ascii")))
    return max(_MEMORY_BYTES_MIN, min(one for one in limits if one > 0))
