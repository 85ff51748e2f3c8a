"""Shows failed attempts: in the log, in their spans, and in Sentry if the program uses it."""

import logging
import sys
from collections.abc import Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager, nullcontext, suppress
from functools import cache
from typing import Any

from .. import tracing
from ..client.views import RemoteTraceback
from ..context import LOG_TARGET
from ..gen import wire
from ..pipe import now
from .attempt import Attempt
from .outcome import Ended

FAILURES = ("retry", "failed", "timed_out")
_UNOBSERVED = nullcontext()
_WINDOW_S = 10
_RETRIES_LOGGED_MAX = 10
_logger = logging.getLogger("batonq.worker")


def active_sentry() -> Any:
    sentry: Any = sys.modules.get("sentry_sdk")
    if not hasattr(sentry, "get_client") or not sentry.get_client().is_active():
        return None
    _hide_own_variables(sentry)
    return sentry


@cache
def _hide_own_variables(sentry: Any) -> None:
    """Hides the SDK's local variables, whose inputs and credentials Sentry would not scrub."""

    def hide(event: Any, _hint: object) -> Any:
        for kind in ("exception", "threads"):
            for one in event.get(kind, {}).get("values", ()):
                for frame in (one.get("stacktrace") or {}).get("frames", ()):
                    if (frame.get("module") or "").startswith("batonq."):
                        frame.pop("vars", None)
        return event

    sentry.get_global_scope().add_event_processor(hide)


def observed(job: wire.LeasedJob, *, has_span: bool = True) -> AbstractContextManager[None]:
    """Gives an attempt its span, and a scope of Sentry that no other job shares."""
    has_tools = "sentry_sdk" in sys.modules or "opentelemetry.trace" in sys.modules
    return _observed(job, has_span) if has_tools else _UNOBSERVED


@contextmanager
def _observed(job: wire.LeasedJob, has_span: bool) -> Iterator[None]:
    with ExitStack() as stack:
        if tracing.is_tracing():
            stack.enter_context(tracing.continuing(job.trace_parent))
        if tracing.is_tracing() and has_span:
            attributes: dict[str, str | int] = {
                "messaging.system": "baton",
                "messaging.operation.type": "process",
                "messaging.destination.name": job.queue,
                "messaging.message.id": job.job_id,
                "baton.task": job.task,
                "baton.attempt": job.attempt,
            }
            stack.enter_context(tracing.span(f"run {job.task}", attributes, "CONSUMER"))
        if sentry := active_sentry():
            scope = stack.enter_context(sentry.isolation_scope())
            # Without a trace for each job, Sentry would put all jobs of the process into one trace.
            parent = tracing.trace_parent() or job.trace_parent
            ids = parent.split("-")[1:3] or [job.job_id.replace("-", "")]
            sentry.continue_trace({"sentry-trace": "-".join(ids)})
            scope.clear_breadcrumbs()
            scope.set_transaction_name(job.task)
            scope.set_tag("baton.task", job.task)
            scope.set_tag("baton.job_id", job.job_id)
            scope.add_event_processor(_unless_of_django)
        yield


def _unless_of_django(event: Any, _hint: object) -> Any:
    """Drops Django's own log record of a failed task, which would be a duplicate Sentry event."""
    return None if event.get("logger") == "django.tasks" else event


class FailureLog:
    """Logs a failed attempt as an error if it is the job's last, and otherwise as a warning."""

    _window = _count = 0

    def add(self, attempt: Attempt, outcome: wire.Outcome) -> None:
        """Call it within `observed`."""
        job, reported = attempt.job, outcome.error
        if attempt.redactor:
            # The message may contain a secret in a form that only the server can redact, so omit
            # it.
            reported = wire.JobError(
                code=attempt.redactor.text(reported.code), message="see the job"
            )
        tracing.record_failure(reported.code, reported.message, reported.stack)
        is_last = outcome.kind == "failed" or reported.code == "deadline_exceeded"
        is_last |= job.failure_count + 1 >= job.max_attempts and not outcome.is_shared
        is_last |= job.is_at_most_once and not outcome.HasField("delay_ms")
        if attempt.is_reported or not (is_last or self._has_room()):
            return
        error = _exception_of(None if attempt.redactor else attempt, reported)
        # Since version 3, Sentry's default set-up takes no errors from the log.
        if is_last and (sentry := active_sentry()):
            with suppress(Exception):
                if attempt.redactor:
                    sentry.get_isolation_scope().clear_breadcrumbs()
                # Since version 3, Sentry renames the transaction after the latest query. Restore
                # the name.
                sentry.get_current_scope().set_transaction_name(job.task)
                sentry.capture_exception(error)
        LOG_TARGET.set(None)
        _logger.log(
            logging.ERROR if is_last else logging.WARNING,
            "%s %s #%d failed: %s",
            *(job.task, job.job_id, job.attempt, reported.message),
            exc_info=error,
            extra={"task": job.task, "job_id": job.job_id, "attempt": job.attempt},
        )

    def _has_room(self) -> bool:
        window = int(now() / _WINDOW_S)
        self._count = self._count + 1 if window == self._window else 1
        self._window = window
        if self._count == _RETRIES_LOGGED_MAX + 1:
            _logger.warning("further retries of these %d s are not logged", _WINDOW_S)
        return self._count <= _RETRIES_LOGGED_MAX


def _exception_of(attempt: Attempt | None, reported: wire.JobError) -> BaseException:
    raised = attempt.raised if attempt else None
    if attempt and attempt.stop_reason and not isinstance(raised, Exception):
        return attempt.stop_reason.with_traceback(raised.__traceback__ if raised else None)
    if raised is not None and not isinstance(raised, Ended):
        return raised
    # Error trackers group events by exception class, so make a class named after the error code.
    error: Exception = type(
        reported.code.replace("\0", ""), (Exception,), {"__module__": "batonq"}
    )(reported.message)
    error.__cause__ = RemoteTraceback(f"\n{reported.stack}") if reported.stack else None
    return error
