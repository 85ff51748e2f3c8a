"""One running attempt: the `JobContext` of its handler."""

import asyncio
import itertools
import logging
import threading
from collections.abc import Awaitable, Callable, Iterator, Sequence
from concurrent.futures import Future
from contextlib import contextmanager
from datetime import UTC, datetime
from functools import cached_property, partial
from typing import Any

from ..client.follow_ups import FOLLOW_UPS, FollowUps
from ..client.guards import WAITER
from ..client.http.outage_wait import IS_CALLER_RUNNING
from ..context import CURRENT_JOB, LOG_TARGET, JobInfo
from ..duration import Duration
from ..errors import BatonError, Cancelled, LeaseLost, TimedOut, WorkerStopped, milliseconds, refuse
from ..gen import wire
from ..job_error import error_of
from ..pipe import now
from ..secret_text import GIVEN_SECRETS
from ..started_by import STARTER
from ..typed.shape import OWN_TAGS
from ..values import escape
from .chunks import PROGRESS_INTERVAL_S, Chunks, StreamWriter, progress_json
from .host import Host
from .job_log import JobLogger
from .job_state import JobState
from .outcome import LEASE_EXPIRED, Ended, outcome_of_error, outcome_of_stop
from .redactor import Redactor

_STOPS = {"cancelled": Cancelled, "lease_lost": LeaseLost, "worker_stopped": WorkerStopped}
_UNREPORTED_S = 0.01
"""The link is not told of a shorter transfer, such as the encryption of a small value."""


class Attempt(JobState):
    is_expired = False
    """The worker's lease is expired, and the task wants its handler aborted in that case."""
    is_void = False
    """The handler was aborted for an expired lease and may be half done, so no result counts."""
    is_postponed = False
    """The job is snoozed, because the abandoned handler of an earlier attempt still runs."""
    on_expiry: Callable[[], object] | None = None
    """A durable function sets this callback, to abort its running steps when the lease expires."""
    is_over = False
    has_returned = False
    raised: BaseException | None = None
    given_up: wire.Outcome | None = None
    """The outcome of an attempt that was abandoned before its handler had finished."""
    is_reported = False
    """The process of an isolated task has already logged this failure and sent it to Sentry."""
    fatal: Sequence[Any] = ()
    """The errors that the task and the worker treat as fatal, as `read_fatal` returns them."""
    holds_permits = False
    """Whether it holds permits of a concurrency limit. Known only after a cancel or timeout."""
    has_writers = False
    seal_chunks: Callable[[wire.StreamAppend], Awaitable[None]] | None = None
    checkpoints: Callable[[bytes], Awaitable[bytes]] | None = None
    """`ServerCheckpoints.exchange`, on the loop of the host. Raises `BatonError`."""
    _stop_code = ""
    _progress: bytes | None = None
    _reported_at = 0.0
    _is_report_due = False
    _transfer_count = 0

    def __init__(
        self, host: Host, serial: int, job: wire.LeasedJob, outlasts_lease: bool = False
    ) -> None:
        self.host = host
        self.serial = serial
        self.job = job
        self.outlasts_lease = outlasts_lease
        """Whether the handler keeps running when the worker's lease expires."""
        self.listeners: list[Callable[[Exception], object]] = []
        """Callbacks that get the reason when the attempt is told to stop."""
        self.interrupters: list[Callable[[], object]] = []
        """Callbacks that force the handler to end, while the attempt still waits for it."""
        self.under_way: set[object] = set()
        """The calls of user code that have not ended. They can outlast the attempt."""
        self._chunks: dict[str, Chunks] = {}

    @cached_property
    def info(self) -> JobInfo:
        return info_of(self.job, self.host.namespace)

    @property
    def id(self) -> str:
        return self.job.job_id

    @property
    def attempt(self) -> int:
        return self.job.attempt

    @property
    def idempotency_key(self) -> str:
        return self.job.idempotency_key or self.job.job_id

    @cached_property
    def log(self) -> logging.Logger:
        return JobLogger(partial(self.host.pipe.send, "log", self.serial))

    @cached_property
    def redactor(self) -> Redactor | None:
        return Redactor(self.job.secrets.secrets) if self.job.secrets.secrets else None

    def is_running(self) -> bool:
        return not self.is_over

    def raise_if_stopped(self) -> None:
        if (reason := self.stop_reason) is not None:
            raise reason

    def expire(self) -> bool:
        """The lease has expired. Returns whether the handler must be interrupted.

        The attempt keeps its slot until the handler has ended.
        """
        self.is_expired = True
        if self.on_expiry:
            self.on_expiry()
        # A handler without an interrupter has not begun. It waits for a lease, so it needs no
        # abort.
        if not self.interrupters or self.has_returned or self.is_over:
            return False
        self.is_void = True
        self.stop("lease_lost", LEASE_EXPIRED)
        return True

    def interrupt(self) -> None:
        for interrupter in self.interrupters:
            interrupter()

    def sleep(self, duration: Duration) -> None:
        if asyncio._get_running_loop() is self.host.loop:
            refuse("sleep() would block the worker; in async def, await asyncio.sleep()")
        stopped = threading.Event()
        self.listeners.append(listener := lambda _: stopped.set())
        try:
            self.raise_if_stopped()
            stopped.wait(milliseconds("duration", duration) / 1_000)
        finally:
            self.listeners.remove(listener)
        self.raise_if_stopped()

    def progress(self, value: object) -> None:
        self._progress = escape(progress_json(value))
        self.heartbeat()

    def heartbeat(self) -> None:
        if self.is_over:
            return
        loop = self.host.loop
        if now() >= self._reported_at + PROGRESS_INTERVAL_S:
            self._is_report_due = True
            self._report()
            # A CPU-bound coroutine does not yield, so the loop could not send the report.
            if asyncio._get_running_loop() is loop:
                self.host.pipe.flush()
        elif not self._is_report_due:
            self._is_report_due = True
            loop.call_soon_threadsafe(loop.call_later, PROGRESS_INTERVAL_S, self._report)

    def _report(self) -> None:
        if self._is_report_due:
            self._is_report_due, self._reported_at = False, now()
            self.host.pipe.send("progress", self.serial, self._progress)

    def _exchange_checkpoint(self, text: bytes, *, is_blocking: bool) -> Future[bytes]:
        if is_blocking and asyncio._get_running_loop() is self.host.loop:
            advice = "in async def, await asave_checkpoint() or aload_checkpoint()"
            refuse(f"waiting for a checkpoint would block the worker; {advice}")

        async def exchange() -> bytes:
            try:
                if self.checkpoints is not None and not self.is_over:
                    suffix, _, loaded = (await self.checkpoints(text)).partition(b"\n")
                    follow_ups = self._follow_ups
                    follow_ups.key_suffix = suffix.decode() or follow_ups.key_suffix
                    if not text or follow_ups.position is not None:
                        follow_ups.position = text or loaded
                    return loaded
            except BatonError as error:
                if error.code != "stale_lease":
                    raise
            raise LeaseLost("the attempt is over, and can no longer use the job's checkpoint")

        if text:
            self.heartbeat()
        return asyncio.run_coroutine_threadsafe(exchange(), self.host.loop)

    def stream(self, name: str) -> StreamWriter:
        return self.chunks.writer(name)

    @property
    def chunks(self) -> Chunks:
        """The handler's stream buffer. If two threads race to open it, `setdefault` picks one."""
        return self._chunks.get("") or self._chunks.setdefault("", self.open_chunks(""))

    def open_chunks(self, step: str) -> Chunks:
        writer, sequences = next(self.host.numbers), itertools.count(1)

        async def send(append: wire.StreamAppend) -> None:
            append.writer, append.sequence, append.step = writer, next(sequences), step
            if self.seal_chunks is not None:
                await self.seal_chunks(append)
            reply = await self.host.ask("append", self.serial, append.SerializeToString())
            ack = wire.StreamAck.FromString(reply)
            if ack.is_stale:
                raise BatonError("stale_lease", "this attempt can no longer write to streams")
            if ack.HasField("refusal"):
                raise BatonError(ack.refusal.code, ack.refusal.message)

        self.has_writers = True
        chunks = Chunks(self.host.loop, send, self.redactor, self.transfer)
        chunks.is_closed = self.is_over
        return chunks

    @contextmanager
    def transfer(self) -> Iterator[None]:
        """Suspends timeouts and grace periods during a transfer, so that size causes no timeout."""
        is_reported = False

        def report(change: int) -> None:
            nonlocal is_reported
            is_reported = True
            self._transfer_count += change
            self.host.pipe.send(
                "transfer", self.serial, self._transfer_count > 0, self.has_returned
            )

        timer = self.host.loop.call_later(_UNREPORTED_S, report, 1)
        try:
            yield
        finally:
            timer.cancel()
            if is_reported:
                report(-1)

    def stop(self, code: str, message: str, holds_permits: bool = False) -> None:
        if self.stop_reason is None:
            self._stop_code, self.holds_permits = code, holds_permits
            self.stop_reason = _STOPS[code](message) if code in _STOPS else TimedOut(code, message)
            for listener in list(self.listeners):
                listener(self.stop_reason)

    @property
    def stop_order(self) -> tuple[str, str]:
        return self._stop_code, str(self.stop_reason)

    @cached_property
    def _follow_ups(self) -> FollowUps:
        return FollowUps(self.idempotency_key)

    @property
    def _started_by(self) -> str:
        return self.job.job_id

    def enter(self) -> None:
        """Makes it the job of the current context."""
        CURRENT_JOB.set(self)
        FOLLOW_UPS.set(self._follow_ups)
        # A handler that runs on after its timeout makes the same calls as its retry, so it still
        # counts as running.
        STARTER.set((self._started_by, lambda: self.is_running() or bool(self.under_way)))
        GIVEN_SECRETS.set((self.host.namespace, self.redactor.input) if self.redactor else None)
        IS_CALLER_RUNNING.set(self.is_running if self.outlasts_lease else None)
        WAITER.set(self.host.waiter_of(self.serial))
        LOG_TARGET.set(lambda record: self.log.handle(record))

    def end_follow_ups(self) -> None:
        self._follow_ups.end()

    async def settle(self, work: Awaitable[bytes | None]) -> wire.Outcome:
        """Awaits the handler, and returns the attempt's outcome.

        If the attempt was told to stop, a handler that returns has still succeeded. A handler that
        raises gets the outcome of the stop, such as `timed_out`.
        """
        try:
            result = await work
            self.has_returned = True
            if self._chunks:
                await self.chunks.finish()
            outcome = wire.Outcome(kind="succeeded", result=result)
        except BaseException as raised:
            if self.is_over:
                return outcome_of_stop(*self.stop_order)
            self.raised = raised
            if self.stop_reason is None:
                outcome = outcome_of_error(raised, () if self.has_returned else self.fatal)
            else:
                error = raised.outcome.error if isinstance(raised, Ended) else error_of(raised)
                outcome = outcome_of_stop(*self.stop_order, error.stack)
            self.has_returned = True
            if self._chunks:
                await self.chunks.close()
        finally:
            self.end_follow_ups()
        self._report()
        if self.usage:
            outcome.limit_report.usage.update(self.usage)
        return outcome


def info_of(job: wire.LeasedJob, namespace: str) -> JobInfo:
    created_s = job.created_at.seconds + job.created_at.nanos / 1e9
    return JobInfo(
        id=job.job_id,
        attempt=job.attempt,
        task=job.task,
        queue=job.queue,
        namespace=namespace,
        tags=tuple(tag for tag in job.tags if tag not in OWN_TAGS),
        priority=job.priority,
        created_at=datetime.fromtimestamp(created_s, UTC),
        max_attempts=job.max_attempts,
        failure_count=job.failure_count,
        run_id=job.run_id or None,
        is_at_most_once=job.is_at_most_once,
    )
