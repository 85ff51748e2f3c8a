"""Recognises the callbacks of asyncio and anyio, which have no public way to tell what they do."""

import asyncio
from typing import Any


def outer_of(callback: Any) -> asyncio.Future[Any] | None:
    """The future of the `gather` or `shield` to which this callback passes an outcome."""
    if getattr(callback, "__module__", None) != "asyncio.tasks":
        return None
    try:
        cell = callback.__code__.co_freevars.index("outer")
        outer: asyncio.Future[Any] | None = callback.__closure__[cell].cell_contents
    except AttributeError, ValueError:
        return None
    return outer


def is_of_as_completed(callback: object) -> bool:
    """Whether the callback belongs to `as_completed`, whose consumer may have left its loop."""
    name: str = getattr(callback, "__qualname__", "")
    return name.startswith(("as_completed.", "_AsCompletedIterator."))


def is_cancel_poll(callback: object) -> bool:
    """Whether it is anyio's poll, which a cancelled scope repeats until its tasks have ended."""
    return getattr(callback, "__qualname__", "") == "CancelScope._deliver_cancellation"
