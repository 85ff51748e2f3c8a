"""The error of failed calls, the errors that steer a job, and the reasons why one is stopped."""

import reprlib
from collections.abc import Mapping
from typing import Any, NoReturn

from .duration import Duration, read_duration

DELAY_MS_MAX = 10 * 365 * 86_400_000


class _Error(Exception):
    def __reduce__(self) -> tuple[Any, ...]:
        # A pool of `multiprocessing` hangs on an error that cannot be rebuilt from its `args`.
        return Exception.__new__, (type(self), *self.args), self.__dict__


class BatonError(_Error):
    """A failed call. `code` is stable, see docs/errors.md; `details` has ids and limits."""

    def __init__(self, code: str, message: str, details: Mapping[str, Any] | None = None) -> None:
        super().__init__(message)
        self.code = code
        self.message = message
        self.details = dict(details or {})


class Fatal(_Error):
    """The job cannot succeed: it is dead at once, without further attempts."""

    code = "Fatal"

    def __init__(self, message: str, *, code: str = "Fatal") -> None:
        super().__init__(message)
        self.code = code


class _Delayed(_Error):
    _verb: str

    def __init__(self, delay: Duration, message: str | None = None) -> None:
        self.delay_ms = milliseconds("delay", delay)
        super().__init__(message or f"{self._verb} {self.delay_ms} ms")


class RetryAfter(_Delayed):
    """The attempt has failed, and this delay replaces that of the retry policy."""

    _verb = "retry after"


class Snooze(_Delayed):
    """The job runs again after this delay. No failure is counted."""

    _verb = "snoozed for"


class RateLimited(_Delayed):
    """Like `Snooze`, and the jobs that share its key in a limit wait too.

    That is the `limit` of this name, or else the job's most specific limit.
    """

    _verb = "rate limited for"

    def __init__(self, delay: Duration, message: str | None = None, *, limit: str = "") -> None:
        super().__init__(delay, message)
        self.limit = str(limit)


class Cancelled(_Error):
    """The job was cancelled. A handler that raises it cancels its job."""

    def __init__(self, message: str = "cancelled") -> None:
        super().__init__(message)


class TimedOut(_Error):
    """`reason` is `timed_out`, `heartbeat_timed_out` or `deadline_exceeded`."""

    def __init__(self, reason: str, message: str) -> None:
        super().__init__(message)
        self.reason = reason


class LeaseLost(_Error):
    """The lease has expired, so another worker may have the job. The outcome is ignored."""


class WorkerStopped(_Error):
    """The worker is stopping. The job will run again."""


def refuse(message: str) -> NoReturn:
    raise BatonError("invalid_argument", message)


def shown(value: object) -> str:
    """A value for an error message, shortened."""
    return reprlib.repr(value)


def milliseconds(name: str, given: object, low: int = 0, high: int = DELAY_MS_MAX) -> int:
    """Reads a `Duration`, or raises `invalid_argument`."""
    ms = read_duration(given)
    if ms is None:
        refuse(f'{name} must be seconds, a timedelta or text such as "90s", got {shown(given)}')
    if not low <= ms <= high:
        refuse(f"{name} must be {low} to {high} ms, got {ms} ms")
    return ms
