"""Long polls and server-sent events. Both outlast restarts of the server."""

import math
import time
from collections.abc import AsyncGenerator, Callable
from contextlib import closing

from ...errors import BatonError
from ..guards import refuse_blocking_wait
from .transport import (
    SUBSTITUTES,
    TRANSIENT,
    Request,
    Transport,
    backoff_seconds,
    checked,
    problem_of,
)

_OUTAGE_SECONDS_MAX = 300
# Servers send a keep-alive every 15 s.
_SILENCE_SECONDS_MAX = 35
# A stream that stays open this long is healthy even without events, because a server that refuses a
# stream does so within 20 s.
_HEALTHY_SECONDS = 25
# Below the idle timeouts of proxies.
_POLL_SECONDS = 20
# Extra time for the last poll's response, so that even a timeout of 0 finds a finished job.
_LAST_RESPONSE_SECONDS = 5


class Wait:
    """Tracks the two time limits of a wait: the caller's timeout, and the longest outage."""

    def __init__(self, seconds: float = math.inf, late: BatonError | None = None) -> None:
        self.deadline = time.monotonic() + seconds
        self.response_deadline = self.deadline + _LAST_RESPONSE_SECONDS
        self.poll_seconds_max: float = _POLL_SECONDS
        self._late = late
        self._failures = 0
        self._lost_at = 0.0

    def poll_seconds(self) -> float:
        """How long the server may hold the next request."""
        return max(0, min(self.poll_seconds_max, self.deadline - time.monotonic()))

    def note_contact(self) -> None:
        """Records that the server has responded, which resets the outage timer."""
        self._failures = 0

    def check(self, cause: BatonError | None = None) -> None:
        """Raises if the caller's time is over."""
        if self._late is not None and time.monotonic() >= self.deadline:
            raise self._late from cause

    async def recover(self, transport: Transport, error: BatonError) -> None:
        """Sleeps before the next try. Raises if the error is permanent or the time is up."""
        if error.code == "outbox_pending" and error.details.get("isExpected"):
            self.note_contact()
            self.check(error)
            await transport.driver.sleep(min(0.25, self.poll_seconds()))
            return
        if self._failures == 0:
            self._lost_at = time.monotonic()
        self._failures += 1
        if error.code not in TRANSIENT or time.monotonic() - self._lost_at > _OUTAGE_SECONDS_MAX:
            raise error
        self.check(error)
        await transport.driver.sleep(min(backoff_seconds(self._failures), self.poll_seconds()))


async def events(
    transport: Transport,
    path: Callable[[], str],
    wait: Wait,
    is_complete: Callable[[], bool] = lambda: False,
) -> AsyncGenerator[bytes, None]:
    """Yields the data of events. A stream that ends is opened again, unless `is_complete`."""
    refuse_blocking_wait(transport.driver)
    if SUBSTITUTES:
        await transport.send(Request("GET", path()))
    while True:
        pool = transport.pool
        request = Request("GET", path(), headers="accept: text/event-stream\r\n")
        opened_at, until = time.monotonic(), wait.response_deadline
        try:
            message = await transport.message(pool, request)
            with closing(await pool.take(_next_deadline(until))) as connection:
                response = await connection.request(message, _next_deadline(until))
                if response.content_type != b"text/event-stream":
                    await connection.read_all(response, _next_deadline(until))
                    checked(pool, response)
                    raise ConnectionError("the response is no event stream")
                while True:
                    for name, data in _take_events(response.body):
                        if name == b"problem":
                            raise problem_of(data)
                        wait.note_contact()
                        until = wait.deadline
                        yield data
                    if response.is_complete:
                        break
                    await connection.read_more(response, _next_deadline(until))
                    if time.monotonic() - opened_at > _HEALTHY_SECONDS:
                        wait.note_contact()
            if is_complete():
                return
            raise ConnectionError("the server closed the stream")
        except (OSError, BatonError) as cause:
            if isinstance(cause, TimeoutError):
                wait.check()
            error = transport.note_failure(pool, cause)
        await wait.recover(transport, error)


def _next_deadline(until: float) -> float:
    return min(until, time.monotonic() + _SILENCE_SECONDS_MAX)


def _take_events(buffer: bytearray) -> list[tuple[bytes, bytes]]:
    """Removes the whole events from the buffer, and returns the name and data of each."""
    end = buffer.rfind(b"\n\n")
    if end < 0:
        return []
    found = []
    for event in bytes(buffer[:end]).split(b"\n\n"):
        fields = [line.partition(b":")[::2] for line in event.split(b"\n")]
        data = b"\n".join(value for field, value in fields if field == b"data").strip()
        if data:
            found.append((dict(fields).get(b"event", b"").strip(), data))
    del buffer[: end + 2]
    return found
