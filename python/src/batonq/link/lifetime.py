"""When a worker stops by itself: at its deadline, or when it is idle."""

import math
import time
from datetime import datetime
from typing import NamedTuple

from ..duration import Duration, read_duration
from ..errors import milliseconds, refuse, shown
from ..pipe import now

_DRAIN_MS = 2_000
"""This long before the deadline, all attempts have timed out, and the worker drains."""
STOP_S = 1
"""This long before the deadline, the worker abandons handlers that ignore their timeouts."""
DELIVERY_MS = 500
"""The time allowed between a job's lease and its start. Its timeout still ends before the stop."""
_IDLE_MS_MIN = 1_000
"""With a shorter idle time, a worker could stop before its first job, or between two jobs."""
OUTAGE_S = 10
"""The extra idle time of a worker without a connection, which cannot know whether jobs wait."""


class Lifetime(NamedTuple):
    ends_at: float = math.inf
    idle_s: float = math.inf

    @property
    def has_deadline(self) -> bool:
        return self.ends_at < math.inf

    @property
    def left_ms(self) -> float:
        """The time that is left for attempts, until the worker must drain."""
        return (self.ends_at - now()) * 1_000 - _DRAIN_MS

    def bound(self, seconds: float) -> float:
        """Shortens a wait of `seconds`, so that it ends by the deadline."""
        return max(0, min(seconds, self.ends_at - now()))

    def fits(self, timeout_ms: int, slack_ms: int = 0) -> bool:
        """Whether an attempt with this timeout ends before the drain. 0 means no timeout."""
        return (timeout_ms or math.inf) <= self.left_ms + slack_ms


ENDLESS = Lifetime()


def read_lifetime(until: datetime | Duration | None, idle: Duration | None) -> Lifetime:
    """Raises `invalid_argument`."""
    return Lifetime(
        math.inf if until is None else now() + _ms_until(until) / 1_000,
        math.inf if idle is None else milliseconds("idle", idle, _IDLE_MS_MIN) / 1_000,
    )


def _ms_until(until: datetime | Duration) -> int:
    if read_duration(until) is not None:
        # The upper limit of durations rejects a Unix timestamp, which would mean decades.
        ms = milliseconds("until", until)
    else:
        try:
            at = datetime.fromisoformat(str(until))
        except ValueError:
            at = None
        if at is None or at.utcoffset() is None:
            refuse(f"until must be a duration, or a datetime with a time zone, got {shown(until)}")
        ms = round((at.timestamp() - time.time()) * 1_000)
    if ms <= _DRAIN_MS:
        refuse(f"until must be more than {_DRAIN_MS} ms ahead, got {ms} ms")
    return ms
