"""The records by which a limited step asks for its permits, and gives them back."""

from ...gen.wire import NewStepRecord
from ...job_error import job_error
from .history import History
from .step import Step

#: How often a recovery may start. The step in doubt may be what kills its workers, and must not
#: block the other compensations.
RECOVERIES_MAX = 2
#: How often a limited step may lose its worker, as for jobs. The worker counts this itself: to the
#: server, each request for permits is progress, so it would restart a step that kills its workers
#: for ever.
_LOSSES_MAX = 10


def permit_request(step: Step, limits: str, history: History) -> NewStepRecord:
    """Asks for permits, or fails a step that was lost too often."""
    recorded = history.of(step.name)
    is_in_doubt = history.is_in_doubt(step.name) or None
    # The step is recorded as running and is starting again, so its attempt was lost. The new
    # attempt gets the same number.
    is_lost = recorded.state == "running"
    losses_max = RECOVERIES_MAX if step.spec.is_recovery else _LOSSES_MAX
    if is_lost and recorded.losses + 1 >= losses_max:
        error = job_error("lost_too_often", f"its worker was lost {losses_max} times")
        return step.record(
            "failed", attempts=recorded.attempts, error=error, is_in_doubt=is_in_doubt
        )
    record = step.record("waiting", attempts=recorded.attempts - is_lost, is_in_doubt=is_in_doubt)
    # The protocol wants a request with each waiting record. The server disregards it here.
    record.limits, record.request = limits, b'{"wait":{"forMs":10000}}'
    return record


def permit_release(step: Step, attempts: int, duration_ms: int = 1) -> NewStepRecord:
    """The record that gives an attempt's permits back."""
    record = step.record("running", attempts=attempts, duration_ms=duration_ms)
    record.release.SetInParent()
    return record
