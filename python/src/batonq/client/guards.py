"""Refuses client calls in places where they would duplicate work or deadlock."""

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
    """A running job that waits for another job, and keeps its worker slot meanwhile."""

    poll_interval_s: float

    def note(self, subject: str, change: int) -> None:
        """Records that a wait for `subject` begins (`change` is 1) or ends (-1)."""

    def check(self, awaited: AwaitedJob) -> None:
        """Raises if the awaited job can never start."""


WORKER_LOOPS: WeakSet[object] = WeakSet()
WAITER: ContextVar[Waiter | None] = ContextVar("baton_waiter", default=None)
OPEN_WAITS: set[object] = set()
"""Holds one token for each current wait of this process for a job, a run or a reply."""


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
    """Raises in the body of a durable function, which is recognised by its `ReplayLoop`."""
    if refuse_client := getattr(_running_loop(), "refuse_client", None):
        refuse_client()


def refuse_blocking_wait(driver: Driver) -> None:
    """Refuses a blocking wait on a worker's event loop: the awaited job may need that loop."""
    refuse_in_function()
    if isinstance(driver, BlockingDriver) and _running_loop() in WORKER_LOOPS:
        refuse("this wait would block the worker; in async def, use aenqueue() and await result()")


def _running_loop() -> object:
    # Importing asyncio takes too long for a blocking client.
    return getattr(sys.modules.get("asyncio"), "_get_running_loop", lambda: None)()
