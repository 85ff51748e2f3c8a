"""Decides what an exception or a stop means for a job."""

from collections.abc import Sequence
from typing import Any

from ..errors import Cancelled, Fatal, RateLimited, RetryAfter, Snooze
from ..fatal_errors import is_fatal, members_of
from ..gen.wire import JobError, Outcome
from ..job_error import error_of, job_error, message_of

TIMEOUTS = ("timed_out", "heartbeat_timed_out", "deadline_exceeded")
OVERDUE_S_MAX = 3_600
"""How long code that was told to stop keeps its permits at most, since it may never end."""
LEASE_EXPIRED = "no server has confirmed the worker's lease in time"

#: After fatal errors with these codes, a handler has done its work, and only its result is lost.
LOST_RESULTS = (
    *("invalid_result", "outcome_missing", "result_undeliverable", "payload_too_large"),
    *("result_missing", "result_unreadable", "result_too_large", "response_too_large"),
)


class Ended(Exception):
    """Ends an attempt with exactly this outcome. The link adds the job id and attempt number."""

    def __init__(self, outcome: Outcome) -> None:
        super().__init__(outcome.error.message)
        self.outcome = outcome


def failed(error: JobError) -> Ended:
    return Ended(Outcome(kind="failed", error=error))


def refused_input(message: str) -> Ended:
    """No handler has seen the job, so the server may give it to a worker of another version."""
    error = job_error("invalid_input", message)
    return Ended(Outcome(kind="failed", error=error, is_unstarted=True))


def is_refusal(outcome: Outcome) -> bool:
    """Whether an attempt has ended with a fatal error which says that it had no effect."""
    is_fatal_error = outcome.kind == "failed" and not outcome.is_in_doubt
    return is_fatal_error and outcome.error.code not in LOST_RESULTS


def outcome_of_error(raised: BaseException, fatal: Sequence[Any] = ()) -> Outcome:
    """Maps an exception to an outcome. `fatal` lists further fatal errors, from `read_fatal`."""
    try:
        outcome = _outcome_of(_unwrapped(raised), fatal)
        # One `Fatal` in a group prevents a retry, but another member may have had an effect.
        if outcome.kind == "failed" and members_of(raised):
            outcome.is_in_doubt = not is_fatal(raised, (Fatal, *fatal))
        return outcome
    except Exception as error:
        # Reading the exception failed, for example because a subclass has skipped its constructor.
        # The job must still get an outcome.
        return Outcome(kind="retry", error=job_error(type(raised).__name__, message_of(error)))


def _unwrapped(raised: BaseException) -> BaseException:
    """A `TaskGroup` wraps what its tasks raise, but `Fatal` must still prevent a retry."""
    members = [_unwrapped(one) for one in members_of(raised)]
    if not members:
        return raised
    fatal = [one for one in members if isinstance(one, Fatal)]
    steer = all(isinstance(one, RetryAfter | Snooze | RateLimited | Cancelled) for one in members)
    return fatal[0] if fatal else members[0] if steer else raised


def _outcome_of(raised: BaseException, fatal: Sequence[Any]) -> Outcome:
    match raised:
        case Ended():
            return raised.outcome
        case Fatal():
            return Outcome(kind="failed", error=error_of(raised))
        case RetryAfter():
            return Outcome(kind="retry", error=error_of(raised), delay_ms=raised.delay_ms)
        case Snooze():
            return Outcome(kind="snoozed", delay_ms=raised.delay_ms)
        case RateLimited():
            outcome = Outcome(kind="snoozed", delay_ms=raised.delay_ms, closes_limits=True)
            if raised.limit:
                outcome.limit_report.closed_limit = raised.limit
            return outcome
        case Cancelled():
            return Outcome(kind="cancelled", error=error_of(raised, "cancelled"))
    return Outcome(kind="failed" if is_fatal(raised, fatal) else "retry", error=error_of(raised))


def outcome_of_stop(reason: str, message: str, stack: str = "") -> Outcome:
    kind = "timed_out" if reason in TIMEOUTS else reason if reason == "cancelled" else "lost"
    return Outcome(kind=kind, error=job_error(reason, message, stack))
