"""One attempt of a step whose code runs in the worker, on its real event loop or in a thread."""

from __future__ import annotations

import asyncio
import inspect
import logging
import random
import threading
from collections.abc import Callable, Mapping
from contextvars import ContextVar
from typing import TYPE_CHECKING, Any, Protocol

from ..context import LOG_TARGET
from ..errors import Fatal, TimedOut
from ..gen.wire import NewStepRecord, Outcome
from ..job_error import job_error, message_of
from ..worker.chunks import Chunks, StreamWriter
from ..worker.outcome import outcome_of_error
from .step import Code, Step

if TYPE_CHECKING:
    from .execution import Execution

#: How long aborted code keeps its permits while it stops: the default grace period of jobs.
LIMITED_GRACE_S = 10

current_attempt: ContextVar[Attempt] = ContextVar("batonq_step")
_chunks_lock = threading.Lock()
# The code of users may seed the shared generator.
_random = random.SystemRandom()


class StepContext(Protocol):
    """What the code of a step can learn and tell. Any thread may use it."""

    @property
    def attempt(self) -> int:
        """From 1. An attempt that was lost with its worker is repeated with the same number."""
        ...

    @property
    def idempotency_key(self) -> str:
        """The same in all attempts. It changes only when the step must repeat its effect."""
        ...

    @property
    def log(self) -> logging.Logger:
        """Writes to the run's log."""
        ...

    @property
    def stop_reason(self) -> Exception | None:
        """Set when the attempt times out or is cancelled, or its run or worker is stopped."""
        ...

    def raise_if_stopped(self) -> None:
        """Raises the `stop_reason`, if there is one."""

    def stream(self, name: str) -> StreamWriter:
        """Opens a stream of the run. A new attempt voids these chunks."""
        ...

    def progress(self, value: object) -> None:
        """Shows any JSON of up to 16 KiB. The latest value wins."""


def current_step() -> StepContext:
    """The step whose code calls it. Raises `LookupError` elsewhere."""
    attempt = current_attempt.get(None)
    if attempt is None:
        raise LookupError("current_step() works only in the code that ctx.step runs")
    return attempt


class Attempt:
    """Starts at once, and reports its end to the execution once."""

    stop_reason: Exception | None = None
    #: It has raised `RateLimited` with this time.
    closes_limits_ms = 0
    has_permits = False
    _timer: asyncio.TimerHandle | None = None
    _timeout: Outcome | None = None
    _chunks: Chunks | None = None
    _is_cancellable = False
    _is_over = False

    def __init__(self, execution: Execution, step: Step, code: Code, was_in_doubt: bool) -> None:
        recorded = execution.replay.history.of(step.name)
        self._loop = asyncio.get_running_loop()
        self.step = step
        self.started_at = self._loop.time()
        #: The history shows that it runs.
        self.is_noted = recorded.state == "running"
        self.attempt = recorded.attempts + (not self.is_noted)
        self.idempotency_key = execution.key_of(step)
        self._execution = execution
        self._activation = execution.activation
        self._code = code
        self._failures = recorded.failures
        self._was_in_doubt = was_in_doubt
        if code.timeout_ms:
            self._timer = self._loop.call_later(code.timeout_ms / 1000, self._time_out)
        if self._activation.has_streams:
            self._open_chunks().announce()
        self._task = step.context.run(self._loop.create_task, self._run())

    @property
    def log(self) -> logging.Logger:
        return self._activation.log

    def raise_if_stopped(self) -> None:
        if self.stop_reason:
            raise self.stop_reason

    def stream(self, name: str) -> StreamWriter:
        return self._open_chunks().writer(name)

    def progress(self, value: object) -> None:
        self._open_chunks().progress(value)

    def abort(self, reason: Exception) -> None:
        """Asks the code to stop. If it succeeds all the same, its result counts."""
        if self.stop_reason is None:
            self.stop_reason = reason
            self.keep_result()
            if self._is_cancellable:
                self._task.cancel(str(reason))

    def keep_result(self) -> None:
        """For the compensation, if no record gets the result."""
        if self.step.spec.undo:
            self._execution.course.late.add(self.idempotency_key, self._task)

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
        if self.stop_reason and inspect.iscoroutine(result):
            result.close()
            raise self.stop_reason
        self._is_cancellable = True
        try:
            return await result
        finally:
            self._is_cancellable = False

    async def _run(self) -> tuple[Any, ...]:
        current_attempt.set(self)
        LOG_TARGET.set(self._write_log)
        result: tuple[Any, ...] = ()
        try:
            result = (await self.invoke(self._code.run, *self._code.args),)
            if self._chunks:
                await self._chunks.finish()
        except GeneratorExit:
            raise
        except BaseException as error:
            if result:
                self.keep_result()
            is_in_doubt = self._was_in_doubt or not isinstance(error, Fatal)
            # An error after an abort counts for nothing.
            if self.stop_reason:
                self._end(None)
            else:
                self._end(self._record_failure(outcome_of_error(error), is_in_doubt))
        else:
            self._end(self._record_result(*result))
        return result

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
        message = f"the attempt took longer than {self._code.timeout_ms} ms"
        self._timeout = Outcome(kind="retry", error=job_error("timed_out", message))
        self.abort(TimedOut("timed_out", message))
        # The code may go on, and only its limits wait for it.
        if self.has_permits:
            self._timer = self._loop.call_later(LIMITED_GRACE_S, self._end, None)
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
            self._closing.add_done_callback(lambda _: self._execution.end_attempt(self, record))
        else:
            self._execution.end_attempt(self, record)

    def _record_result(self, value: object) -> NewStepRecord:
        bytes_max = self._activation.result_bytes_max
        try:
            output = self.step.spec.result.encode(value)
        except Exception as refusal:
            error = job_error("invalid_result", message_of(refusal))
        else:
            if output is None or len(output) <= bytes_max:
                return self.record("succeeded", output=output)
            message = f"result is {len(output)} bytes of JSON, the server takes {bytes_max}"
            error = job_error("payload_too_large", message)
        # Nothing reads the result of a compensation, and its work is done.
        if self.step.spec.compensates and not self.step.spec.is_recovery:
            return self.record("succeeded")
        self.keep_result()
        return self.record("failed", error=error, is_in_doubt=True)

    def _record_failure(self, outcome: Outcome, is_in_doubt: bool = True) -> NewStepRecord:
        failures, delay_ms = self._failures + 1, outcome.delay_ms
        if outcome.kind == "snoozed":
            self.closes_limits_ms = delay_ms if outcome.closes_limits else 0
            record = self.record("waiting")
        elif outcome.kind == "retry" and failures < self._code.max_attempts:
            record = self.record("waiting", error=outcome.error)
            if not outcome.HasField("delay_ms"):
                delay_ms = _backoff_ms(self._code.retry or {}, failures)
        else:
            return self.record("failed", error=outcome.error, is_in_doubt=is_in_doubt or None)
        record.request = b'{"wait":{"forMs":%d}}' % delay_ms
        return record


def _backoff_ms(policy: Mapping[str, Any], failures: int) -> int:
    """As for jobs, see docs/options.md."""
    base_ms = policy.get("baseMs", 1_000)
    growth = {"fixed": 1, "linear": failures}.get(policy.get("strategy", ""), 2 ** (failures - 1))
    delay_ms: int = min(base_ms * growth, max(base_ms, policy.get("maxMs", 3_600_000)))
    return delay_ms if policy.get("jitter") == "none" else _random.randint(0, delay_ms)
