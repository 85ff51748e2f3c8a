"""Natural batching: submits that arrive while one is under way share the next request.

The first caller of a batch sends it. If the server refuses the bulk request, it has created
nothing. Each caller then sends its job alone, and so gets only its own error.
"""

import os
import threading
import time
from collections.abc import Awaitable, Callable
from typing import Any

from ...errors import BatonError
from .driver import Driver
from .outage_wait import IS_CALLER_RUNNING
from .transport import TRANSIENT, in_doubt

_ITEMS_MAX = 64
_WAIT_SECONDS_MAX = 0.01
"""How long a batch waits for the previous one, so that a slow request does not block others."""
_TAKE_OVER_SECONDS_MAX = 300
"""How long another caller may resend a batch. The server remembers request ids for 15 minutes."""
_LINES_MAX = 100

Send = Callable[[list[bytes], str], Awaitable[list[Any]]]
"""Takes items and a request id, and returns an answer for each item."""


class _Batch:
    is_open = True
    result: list[Any] | BatonError | None = None

    def __init__(self, first_id: str, done: Any) -> None:
        self.first_id = first_id
        self.bulk_id = ""
        self.done = done
        self.items: list[bytes] = []
        self.began_at = time.time()


class _Line:
    def __init__(self) -> None:
        # Reentrant, because a signal handler may submit.
        self.lock = threading.RLock()
        self.last: _Batch | None = None


class SharedRequests:
    def __init__(self, driver: Driver, send: Send, new_id: Callable[[], str]) -> None:
        self._driver = driver
        self._send = send
        self._new_id = new_id
        self._lines: dict[object, _Line] = {}

    async def submit(self, item: bytes, own_id: str) -> Any:
        """`own_id` is the request id under which the item may be sent alone."""
        line = self._line()
        with line.lock:
            before = batch = line.last
            if batch is None or not batch.is_open or len(batch.items) == _ITEMS_MAX:
                batch = line.last = _Batch(own_id, self._driver.event())
            index = len(batch.items)
            batch.items.append(item)
        if index > 0:
            await self._driver.wait(batch.done, _TAKE_OVER_SECONDS_MAX)
            result = batch.result or await self._take_over(line, batch)
        else:
            try:
                if before is not None and not before.done.is_set():
                    await self._driver.wait(before.done, _WAIT_SECONDS_MAX)
                result = batch.result = await self._close_and_send(line, batch)
            finally:
                batch.is_open = False
                batch.done.set()
        if not isinstance(result, BatonError):
            return result[index]
        if len(batch.items) == 1:
            raise result
        if result.details.get("mayHaveHappened"):
            # The error of a retried bulk may be about another caller's item, so do not pass it on.
            code = result.code if result.code in TRANSIENT else "connection_failed"
            raise in_doubt(BatonError(code, "the response of Baton was lost"))
        if result.code in TRANSIENT and result.code != "resource_exhausted":
            raise BatonError(result.code, result.message, result.details)
        return (await self._send([item], own_id))[0]

    async def _close_and_send(self, line: _Line, batch: _Batch) -> list[Any] | BatonError:
        with line.lock:
            batch.is_open = False
            if len(batch.items) > 1:
                batch.bulk_id = batch.bulk_id or self._new_id()
        try:
            return await self._send(batch.items, batch.bulk_id or batch.first_id)
        except BatonError as error:
            return error

    async def _take_over(self, line: _Line, batch: _Batch) -> list[Any] | BatonError:
        """Resends a batch whose first caller was cancelled. Its request id prevents duplicates."""
        if not batch.done.is_set() or abs(time.time() - batch.began_at) > _TAKE_OVER_SECONDS_MAX:
            return in_doubt(BatonError("deadline_exceeded", "the request got no response in time"))
        result = await self._close_and_send(line, batch)
        return in_doubt(result) if isinstance(result, BatonError) else result

    def _line(self) -> _Line:
        """Returns the caller's queue of batches. Each process and event loop has its own.

        Handlers also have a separate queue, because only their requests wait through an outage.
        """
        key = os.getpid(), self._driver.scope(), IS_CALLER_RUNNING.get() is None
        if len(self._lines) > _LINES_MAX:
            self._lines.clear()
        return self._lines.get(key) or self._lines.setdefault(key, _Line())
