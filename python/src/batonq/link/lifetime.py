"""When a worker stops by itself: at its deadline, or when it is idle."""

import math
import time
from datetime import datetime
from typing import NamedTuple

from ..duration import Duration, read_duration
from ..errors import milliseconds, refuse, shown
from ..pipe import now

_DRAIN_MS = 2_000
"""Before the deadline: all attempts have timed out, and the worker drains."""
STOP_S = 1
"""Before the deadline: it gives up handlers that ignore their timeouts, and reports that."""
DELIVERY_MS = 500
"""From its lease to its start, a job may take this long and still time out before that."""
_IDLE_MS_MIN = 1_000
"""A shorter time could end before the first lease, or between two jobs."""
OUTAGE_S = 10
"""Without a server it cannot know that nothing waits, so it tries this much longer."""


class Lifetime(NamedTuple):
    ends_at: float = math.inf
    idle_s: float = math.inf

    @property
    def has_deadline(self) -> bool:
        return self.ends_at < math.inf

    @property
    def left_ms(self) -> float:
        """For attempts."""
        return (self.ends_at - now()) * 1_000 - _DRAIN_MS

    def bound(self, seconds: float) -> float:
        """A wait that ends by the deadline."""
        return max(0, min(seconds, self.ends_at - now()))

    def fits(self, timeout_ms: int, slack_ms: int = 0) -> bool:
        """A timeout of 0 is none."""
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
        # Its bound refuses a timestamp, which would mean decades.
        ms = milliseconds("until", until)
    else:
        try:
            at = datetime.fromisoformat(str(until).replace("Z", "+00:00"))
        except ValueError:
            at = None
        if at is None or at.utcoffset() is None:
            refuse(f"until must be a duration, or a datetime with a time zone, got {shown(until)}")
        ms = round((at.timestamp() - time.time()) * 1_000)
    if ms <= _DRAIN_MS:
        refuse(f"until must be more than {_DRAIN_MS} ms ahead, got {ms} ms")
    return ms
