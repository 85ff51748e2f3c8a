"""One attempt of a step whose code runs in the worker, on its real event loop or in a thread."""

from __future__ import annotations

import asyncio
import inspect
import logging
import math
import random
import re
import threading
from collections.abc import Callable, Mapping
from contextvars import ContextVar
from typing import Any, NamedTuple

from .. import tracing
from ..client.follow_ups import FOLLOW_UPS, FollowUps
from ..client.http.outage_wait import IS_CALLER_RUNNING
from ..context import LOG_TARGET, StepContext
from ..errors import Fatal, LeaseLost, RetryAfter, TimedOut
from ..fatal_errors import is_fatal
from ..gen.wire import NewStepRecord, Outcome
from ..job_error import error_of, job_error, message_of
from ..limit_report import UsageReporter
from ..started_by import STARTER
from ..worker.activation import Activation
from ..worker.chunks import Chunks, StreamWriter
from ..worker.outcome import LEASE_EXPIRED, OVERDUE_S_MAX, outcome_of_error
from .around_step import around_step
from .core.history import Recorded
from .core.scheduler import Run
from .core.step import Code
from .core.step_permits import permit_release

current_attempt: ContextVar[Attempt] = ContextVar("batonq_step")
_BLOCKED_S = 0.25
_chunks_lock = threading.Lock()
# A private generator, because user code may seed the shared one, which would defeat the jitter.
_random = random.SystemRandom()


def current_step() -> StepContext:
    """Returns the step whose code is calling. Raises `LookupError` outside of a step."""
    attempt = current_attempt.get(None)
    if attempt is None:
        raise LookupError("current_step() works only in the code that ctx.step runs")
    return attempt


class AttemptFacts(NamedTuple):
    """What an attempt needs to know. `on_end` is called once, with no record after an abort."""

    workflow: str
    idempotency_key: str
    recorded: Recorded
    #: An earlier attempt under the same key has timed out, and its code may still run.
    has_timed_out: bool
    on_end: Callable[[Attempt, NewStepRecord | None], None]


class Attempt(UsageReporter):
    """Starts the step's code when it is created. It is also the `StepInfo` that the code sees."""

    #: The `stop_reason` for the SDK's own use. Reading it does not mark the step as abortable.
    stopped_by: Exception | None = None
    #: It was aborted for an expired lease. Its code may return half done, so no result counts.
    is_void = False
    #: How it has ended, if the code has raised an error or has timed out.
    _failure: Outcome | None = None
    _timer: asyncio.TimerHandle | None = None
    _timeout: Outcome | None = None
    _chunks: Chunks | None = None
    _is_cancellable = False
    #: Middleware has passed the attempt on to the code.
    _has_run = False
    #: What the code has raised, before middleware could replace it.
    _raised: Exception | None = None
    _is_over = _was_shielded = _is_watched = _has_returned = False

    def __init__(self, run: Run, activation: Activation, facts: AttemptFacts) -> None:
        self.step, self._was_in_doubt, self.has_permits = run
        code = self.step.spec.work
        assert isinstance(code, Code)
        self.name, self.workflow, self.run_id = self.step.name, facts.workflow, activation.run_id
        self._loop = asyncio.get_running_loop()
        self.started_at = self._loop.time()
        #: The history already has a `running` record of this attempt.
        self.is_noted = facts.recorded.state == "running"
        self.attempt = facts.recorded.attempts + (not self.is_noted)
        self.idempotency_key = facts.idempotency_key
        self._activation = activation
        self._code = code
        self._facts = facts
        if code.timeout_ms:
            self._due_at = self.started_at + code.timeout_ms / 1000
            self._timer = self._loop.call_later(code.timeout_ms / 1000, self._time_out)
        if activation.has_streams:
            self._open_chunks().announce()
        self._task = self.step.context.run(self._loop.create_task, self._run())

    @property
    def log(self) -> logging.Logger:
        return self._activation.log

    @property
    def stop_reason(self) -> Exception | None:
        """Why the code should stop. Only code that has read this is aborted on lease expiry."""
        is_first, self._is_watched = not self._is_watched, True
        # The lease expired before this first read. Abort here: `expire` is not safe in a thread.
        if is_first and self._activation.is_expired and not self._has_returned:
            self.is_void = True
            self.stopped_by = self.stopped_by or LeaseLost(LEASE_EXPIRED)
        return self.stopped_by

    def raise_if_stopped(self) -> None:
        if reason := self.stop_reason:
            raise reason

    def stream(self, name: str) -> StreamWriter:
        return self._open_chunks().writer(name)

    def progress(self, value: object) -> None:
        self._open_chunks().progress(value)

    def abort(self, reason: Exception) -> None:
        """Asks the code to stop. If it succeeds all the same, its result counts."""
        if self.stopped_by is None:
            self.stopped_by = reason
            if self._is_cancellable:
                self._task.cancel(str(reason))

    def expire(self) -> None:
        """The lease has expired. Code that cannot notice an abort goes on."""
        if self._is_watched and not self._has_returned:
            self.is_void = True
            self.abort(LeaseLost(LEASE_EXPIRED))

    def release(self, end: NewStepRecord | None) -> NewStepRecord:
        """The record that gives the permits back, with what the attempt tells their limits."""
        duration_ms = math.ceil((self._loop.time() - self.started_at) * 1000)
        record = permit_release(self.step, self.attempt, max(1, duration_ms))
        release, failure = record.release, self._failure or Outcome()
        if end and end.record.state == "succeeded":
            release.has_succeeded = True
        elif failure.kind == "retry":
            release.failure.code, release.failure.message = (
                failure.error.code,
                failure.error.message,
            )
        elif failure.closes_limits:
            release.closes_ms = failure.delay_ms
            release.limit_report.MergeFrom(failure.limit_report)
        if self.usage:
            release.limit_report.usage.update(self.usage)
        return record

    def record(self, state: str, **fields: Any) -> NewStepRecord:
        """A record of its step, with its number and duration."""
        duration_ms = round((self._loop.time() - self.started_at) * 1000)
        return self.step.record(state, attempts=self.attempt, duration_ms=duration_ms, **fields)

    async def invoke(self, run: Callable[..., Any], *args: Any) -> Any:
        """Calls code. A thread is never interrupted, because its effect must be accounted for."""
        if inspect.iscoroutinefunction(run):
            result = run(*args)
        else:
            self._is_cancellable = False
            [result] = await self._activation.call(lambda: [run(*args)])
            if not inspect.isawaitable(result):
                return result
        return await self._activation.call(self._await, result)

    async def _await(self, result: Any) -> Any:
        # A coroutine always notices its cancellation, so read `stop_reason` to mark it as
        # abortable.
        if (reason := self.stop_reason) and inspect.iscoroutine(result):
            result.close()
            raise reason
        self._is_cancellable = True
        try:
            return await result
        finally:
            self._is_cancellable = False

    async def _run(self) -> tuple[Any, ...]:
        if not tracing.trace_parent():
            return await self._attempt()
        attributes: dict[str, str | int] = {
            "baton.run_id": self.run_id,
            "baton.step": self.name,
            "baton.attempt": self.attempt,
        }
        # Repetitions such as `poll~2` share one span name, because collectors group spans by name.
        with tracing.span("step " + re.sub(r"~\d+", "", self.name), attributes):
            return await self._attempt()

    def _is_running(self) -> bool:
        return not (self._is_over or self._timeout) and self._activation.waits_out_outages

    async def _attempt(self) -> tuple[Any, ...]:
        current_attempt.set(self)
        STARTER.set((self.run_id, lambda: not self._has_returned))
        FOLLOW_UPS.set(follow_ups := FollowUps(self.idempotency_key))
        IS_CALLER_RUNNING.set(self._is_running if self._activation.waits_out_outages else None)
        LOG_TARGET.set(self._write_log)
        result: tuple[Any, ...] = ()
        try:
            around = self._activation.around_step
            result = (await (around_step(around, self, self._call) if around else self._call()),)
            self._has_returned = True
            if self._chunks:
                await self._chunks.finish()
        except GeneratorExit:
            raise
        except BaseException as error:
            self._has_returned = True
            if tracing.trace_parent():
                reported = self._timeout.error if self._timeout else error_of(error)
                tracing.record_failure(reported.code, reported.message, reported.stack)
            # An error after an abort counts for nothing.
            self._end(None if self.stopped_by else self._record_error(error, bool(result)))
        else:
            self._end(None if self.is_void else self._record_result(*result))
        finally:
            follow_ups.end()
        return result

    async def _call(self) -> Any:
        self._has_run = True
        try:
            return await self.invoke(self._code.run, *self._code.args)
        except Exception as error:
            self._raised = error
            raise

    def _write_log(self, record: logging.LogRecord) -> None:
        self.log.handle(record)

    def _open_chunks(self) -> Chunks:
        with _chunks_lock:
            if self._chunks is None:
                self._chunks = self._activation.open_chunks(self.step.name)
                # Code that outlives its attempt must not void the chunks of the next one.
                self._chunks.is_closed |= self._is_over
            return self._chunks

    def _time_out(self) -> None:
        # The code has ended in time, and only its chunks wait for the server.
        if self._chunks and self._chunks.is_closed:
            return
        # The loop was blocked, and the code may have ended meanwhile.
        if not self._was_shielded and self._loop.time() > self._due_at + _BLOCKED_S:
            self._was_shielded = True
            self._timer = self._loop.call_later(_BLOCKED_S, self._time_out)
            return
        message = f"the attempt took longer than {self._code.timeout_ms} ms"
        self._timeout = Outcome(kind="retry", error=job_error("timed_out", message))
        self.abort(TimedOut("timed_out", message))
        # The code may still run. With permits, the attempt waits for it, so that the limit holds.
        if self.has_permits:
            self._timer = self._loop.call_later(OVERDUE_S_MAX, self._end, None)
        else:
            self._end(None)

    def _end(self, record: NewStepRecord | None) -> None:
        if self._is_over:
            return
        with _chunks_lock:
            self._is_over = True
        if self._timer:
            self._timer.cancel()
        if self._timeout:
            record = self._record_failure(self._timeout)
        if self._chunks:
            self._closing = self._loop.create_task(self._chunks.close())
            self._closing.add_done_callback(lambda _: self._facts.on_end(self, record))
        else:
            self._facts.on_end(self, record)

    def _record_result(self, value: object) -> NewStepRecord:
        spec, bytes_max = self.step.spec, self._activation.result_bytes_max
        is_settled = not spec.must_settle or (isinstance(value, dict) and value.get("settled"))
        doubt = None if is_settled is True else True
        try:
            output = spec.result.encode(value)
        except Exception as refusal:
            error = job_error("invalid_result", message_of(refusal))
        else:
            if output is None or len(output) <= bytes_max:
                return self.record("succeeded", output=output, is_in_doubt=doubt)
            message = f"result is {len(output)} bytes of JSON, the server takes {bytes_max}"
            error = job_error("payload_too_large", message)
        # Nothing reads the result of a compensation, and its work is done.
        if spec.compensates and not spec.is_recovery:
            return self.record("succeeded", is_in_doubt=doubt)
        return self.record("failed", error=error, is_in_doubt=True)

    def _record_error(self, error: BaseException, has_result: bool) -> NewStepRecord:
        fatal, raised = (*self._code.fatal, *self._activation.fatal), self._raised or error
        outcome = outcome_of_error(error, fatal)
        is_plain = outcome.kind == "retry" and not outcome.HasField("delay_ms")
        # Middleware that wraps a fatal error has not asked for a retry.
        if is_plain and raised is not error and outcome_of_error(raised, fatal).kind == "failed":
            outcome.kind, error = "failed", raised
        is_idempotent = self.step.spec.is_idempotent
        was_in_doubt = self._was_in_doubt or self.step.spec.is_recovery
        if outcome.kind == "snoozed":
            # A rate limit has refused the request.
            is_refused = outcome.closes_limits and is_idempotent is not None
            return self._record_failure(outcome, was_in_doubt if is_refused else None)
        if not self._has_run:
            return self._record_failure(outcome, was_in_doubt, is_retry_asked=True)
        # One `Fatal` in a group prevents a retry, but another member may have had an effect.
        if outcome.kind != "failed" or has_result or not is_fatal(error, (Fatal, *fatal)):
            return self._record_failure(outcome, is_retry_asked=isinstance(error, RetryAfter))
        # For an idempotent step, a fatal error shows that the earlier attempts had no effect
        # either. That does not hold for an attempt that has timed out and may still act. A step
        # with `UndoByKey` stays in doubt too, so that its compensation blocks a late request.
        may_come_late = self._facts.has_timed_out or self.step.spec.is_undone_by_key
        if is_idempotent and not (was_in_doubt and may_come_late):
            return self._record_failure(outcome, False)
        return self._record_failure(outcome, was_in_doubt or None)

    def _record_failure(
        self, outcome: Outcome, is_in_doubt: bool | None = True, *, is_retry_asked: bool = False
    ) -> NewStepRecord:
        failures, delay_ms = self._facts.recorded.failures + 1, outcome.delay_ms
        may_repeat = is_retry_asked or self.step.spec.is_idempotent is not False
        self._failure, grant = outcome, self._facts.recorded.last
        is_excused = self.has_permits and grant.HasField("excused_wait_ms")
        has_attempts = is_excused or failures < self._code.max_attempts
        if outcome.kind == "snoozed":
            record = self.record("waiting", is_in_doubt=is_in_doubt)
        elif outcome.kind == "retry" and may_repeat and has_attempts:
            doubt = None if is_in_doubt else is_in_doubt
            record = self.record("waiting", error=outcome.error, is_in_doubt=doubt)
            if not outcome.HasField("delay_ms"):
                delay_ms = _backoff_ms(self._code.retry or {}, failures)
            delay_ms = max(delay_ms, grant.excused_wait_ms if is_excused else 0)
        else:
            return self.record("failed", error=outcome.error, is_in_doubt=is_in_doubt)
        record.request = b'{"wait":{"forMs":%d}}' % delay_ms
        return record


def _backoff_ms(policy: Mapping[str, Any], failures: int) -> int:
    """The delay before the next attempt, computed as for jobs. See docs/options.md."""
    base_ms = policy.get("baseMs", 1_000)
    growth = {"fixed": 1, "linear": failures}.get(policy.get("strategy", ""), 2 ** (failures - 1))
    delay_ms: int = min(base_ms * growth, max(base_ms, policy.get("maxMs", 3_600_000)))
    return delay_ms if policy.get("jitter") == "none" else _random.randint(0, delay_ms)
