"""Refuses calls from where they would double work or never return."""

import sys
from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Protocol
from weakref import WeakSet

from ..errors import refuse
from .explanation import AwaitedJob
from .http.driver import BlockingDriver, Driver


class Waiter(Protocol):
    """A job that can wait for another, and meanwhile keeps its slot."""

    poll_interval_s: float

    def note(self, subject: str, change: int) -> None:
        """A wait begins or ends."""

    def check(self, awaited: AwaitedJob) -> None:
        """Raises if that job can never start."""


WORKER_LOOPS: WeakSet[object] = WeakSet()
WAITER: ContextVar[Waiter | None] = ContextVar("baton_waiter", default=None)
OPEN_WAITS: set[object] = set()
"""Has a member for each wait of this process for a job, a run or a reply."""


@contextmanager
def waiting_for(subject: str) -> Iterator[None]:
    if waiter := WAITER.get():
        waiter.note(subject, 1)
    OPEN_WAITS.add(wait := object())
    try:
        yield
    finally:
        OPEN_WAITS.discard(wait)
        if waiter:
            waiter.note(subject, -1)


def refuse_in_function() -> None:
    """The body of a durable function runs on a `ReplayLoop`."""
    if refuse_client := getattr(_running_loop(), "refuse_client", None):
        refuse_client()


def refuse_blocking_wait(driver: Driver) -> None:
    """The awaited job may need the very loop that the wait would block."""
    refuse_in_function()
    if isinstance(driver, BlockingDriver) and _running_loop() in WORKER_LOOPS:
        refuse("this wait would block the worker; in async def, use aenqueue() and await result()")


def _running_loop() -> object:
    # Importing asyncio takes too long for a blocking client.
    return getattr(sys.modules.get("asyncio"), "_get_running_loop", lambda: None)()
