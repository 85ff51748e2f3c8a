"""Runs the jobs that one link starts. The methods `on_*` handle the link's messages."""

import asyncio
import logging
import math
import os
import sys
from collections.abc import Callable
from contextlib import suppress
from typing import TYPE_CHECKING, Any
from uuid import uuid4

from .. import tracing
from ..client.guards import WAITER, WORKER_LOOPS, Waiter
from ..context import CURRENT_JOB
from ..errors import BatonError, LeaseLost
from ..gateway import current_headers
from ..gen import wire
from ..job_error import job_error
from ..loop_state import LoopState
from ..pipe import now
from ..values import ValueLimits
from .abandoned_handlers import POSTPONED_MS, AbandonedHandlers
from .attempt import Attempt
from .attempt_values import AttemptValues
from .block_watch import BlockWatch
from .connected_host import ConnectedHost
from .failures import FAILURES, FailureLog, observed
from .function_job import run_function
from .handler import run_handler
from .held_batch import HeldBatch
from .isolation import Processes
from .namesakes import judge_namesakes
from .outcome import LEASE_EXPIRED, TIMEOUTS, Ended, failed, outcome_of_stop
from .registration import read_registration
from .server_checkpoints import ServerCheckpoints
from .settings import Settings
from .waits import POLL_INTERVAL_S, JobWaits, Waits

if TYPE_CHECKING:
    from .monitoring import Monitoring

_CLEAN_UP_S = 0.5
_TOKEN_INTERVAL_S = 5
_OUTAGE_INTERVALS_S = {"gateway": 0.25, "credential": 1}
"""How often a worker without a connection calls each of the user's functions.

The function for gateway headers must return at once. The function for `token` may call a service,
so the worker calls it less often.
"""
_logger = logging.getLogger("batonq.worker")


class Runner(ConnectedHost):
    is_connected = False
    _introduced_count = 0
    _has_logged_exit = _is_expired = False

    def __init__(
        self, settings: Settings, on_ready: Callable[[], object], monitoring: "Monitoring | None"
    ) -> None:
        super().__init__(settings)
        self._on_ready = on_ready
        self._monitoring = monitoring
        self._waits = Waits(self._is_full, settings.serves)
        self._processes = Processes(self.pipe, settings.isolation, self._waits.note)
        self._attempts: dict[int, tuple[Attempt, asyncio.Task[None]]] = {}
        self._abandoned = AbandonedHandlers()
        self._batches: dict[int, HeldBatch] = {}
        self._chores: dict[str, asyncio.Task[None]] = {}
        self._refusal: BatonError | None = None
        self._failures = FailureLog()
        self._loop_state = LoopState()
        self.block_watch = BlockWatch(self._loop_state, self._attempt_of)

    @property
    def running_count(self) -> int:
        return len(self._attempts)

    def waiter_of(self, serial: int) -> Waiter:
        return JobWaits(serial, self._waits.note, self._waits)

    def _is_full(self, serials: list[int]) -> bool:
        held = filter(None, map(self._attempts.get, serials))
        return sum(attempt.job.slots or 1 for attempt, _ in held) >= self.settings.hello.slots

    def _attempt_of(self, task: asyncio.Task[Any]) -> Attempt | None:
        own = next((one for one, its in list(self._attempts.values()) if its is task), None)
        # A task's context also gives the attempt if a handler has created the task.
        job = own or task.get_context().get(CURRENT_JOB)
        return job if isinstance(job, Attempt) else None

    async def start(self) -> None:
        settings, endpoint = self.settings, self.settings.endpoint
        if callable(token := endpoint.credential):
            endpoint = endpoint._replace(credential=await self.threads.run(token))
            self._chores["token"] = self.loop.create_task(self._renew(token))
        if callable(gateway := endpoint.gateway):
            headers = await self.threads.run(lambda: current_headers(gateway))
            endpoint = endpoint._replace(gateway=headers)
            renewal = self._renew(lambda: current_headers(gateway), "gateway")
            self._chores["gateway"] = self.loop.create_task(renewal)
        self._link = await self.pipe.spawn("batonq.link.program", fd := self._loop_state.fd)
        os.close(fd)
        self._sent_hello, hello = settings.hello, wire.Hello()
        hello.CopyFrom(self._sent_hello)
        hello.worker_id, hello.pid = str(uuid4()), os.getpid()
        hello.sources.is_tentative = not settings.has_connected
        self.pipe.send("lifetime", *settings.lifetime)
        self.pipe.send("configure", os.getpid(), fd, endpoint._asdict(), hello.SerializeToString())
        self._chores["waits"] = self.loop.create_task(self._watch_waits())

    def send_added_tasks(self) -> None:
        """Tells the link about the tasks that were added since it got the worker's settings."""
        if self.settings.hello is not self._sent_hello:
            self._sent_hello = self.settings.hello
            self.pipe.send("tasks", self._sent_hello.SerializeToString())

    async def wait(self) -> int:
        """Returns the exit code of the link. Raises `BatonError` if the worker was refused."""
        WORKER_LOOPS.add(self.loop)
        try:
            await self.pipe.closed.wait()
        finally:
            WORKER_LOOPS.discard(self.loop)
            self.is_connected = False
            self.block_watch.close()
            tasks = [task for _, task in self._attempts.values()]
            for serial in list(self._attempts):
                self.on_abandon(serial, "the worker has stopped")
            for chore in self._chores.values():
                chore.cancel()
            self.pipe.close()
            self.fail_requests()
            if tasks:
                await asyncio.wait(tasks, timeout=self.settings.lifetime.bound(_CLEAN_UP_S))
            await self._processes.close()
            # Poll instead of waiting in a thread: Python cannot start threads while it exits.
            while (code := self._link.poll()) is None:
                await asyncio.sleep(0.005)
            await self.threads.close(self.settings.lifetime.bound(_CLEAN_UP_S))
        if self._refusal is not None:
            raise self._refusal
        return code

    def on_welcome(self, data: bytes) -> None:
        async def introduce() -> None:
            settings = self.settings
            try:
                if not read_registration(settings, welcome.registration):
                    await asyncio.sleep(1)
                    self._introduced_count = 0
                    return self.pipe.send("tasks", settings.hello.SerializeToString())
            except BatonError as error:
                self._refusal = error
            # Set it after a refusal too: the shutdown waits for started jobs, which wait for this.
            self.registered.set()
            if self._refusal:
                return self.pipe.send("shut_down")
            settings.has_registered = True
            self._on_ready()
            names = ", ".join(task.name for task in self.settings.hello.tasks)
            _logger.info("connected to %s, with the tasks %s", welcome.server, names)

        if self._refusal:
            return self.registered.set()
        welcome = wire.Welcome.FromString(data)
        refusal = judge_namesakes(self.settings, welcome.namesakes.namesakes)
        if refusal and not self.settings.has_connected:
            self._refusal = refusal
            return self.pipe.send("shut_down")
        was_tentative = bool(welcome.namesakes.namesakes) and not self.settings.has_connected
        if was_tentative:
            self.pipe.send("tasks", self.settings.hello.SerializeToString())
        task_count = len(self.settings.hello.tasks)
        is_resumed = self.is_connected and task_count == self._introduced_count
        self.is_connected = self.settings.has_connected = True
        self.connection_count += 1
        self.limits = ValueLimits(welcome.payload_bytes_max, welcome.value_bytes_max)
        # The link has only reconnected after a blocked event loop, so the registration is done.
        if is_resumed:
            return
        # The server has left out the tasks that have namesakes. The next hello registers them.
        if was_tentative:
            return self.registered.set()
        self._introduced_count = task_count
        with suppress(KeyError):
            self._chores["register"].cancel()
        self._chores["register"] = self.loop.create_task(introduce())

    def on_lease(self, ends_at: float) -> None:
        self._lease_ends_at = ends_at
        self._lease_told.set()
        if self._is_expired and self.has_lease:
            # The lease is valid again, so a step that checks its stop from here on is not aborted.
            self._is_expired = False
            for attempt, _ in self._attempts.values():
                attempt.is_expired = False
        self.pipe.send("alive")
        if self._monitoring:
            self._monitoring.contacts.inc()

    def on_disconnected(self) -> None:
        if self._monitoring and self.is_connected:
            self._monitoring.connection_losses.inc()
        self.is_connected = False

    def on_lease_expired(self, is_orphaned: bool) -> None:
        """`is_orphaned`: no server has answered for minutes, so every task is aborted."""
        self._is_expired = True
        running = [one for one, _ in self._attempts.values() if not one.has_returned]
        if self._monitoring and running and not is_orphaned:
            self._monitoring.lease_losses.inc()
        doomed = [one for one in running if is_orphaned or not one.outlasts_lease]
        self.pipe.send("outlast", [one.serial for one in running if one.outlasts_lease])
        # Stop all attempts before interrupting any: a batch handler counts as stopped only when all
        # its items are.
        for attempt in [one for one in doomed if one.expire()]:
            attempt.interrupt()

    def on_draining(self) -> None:
        self.is_draining = True

    def on_refused(self, code: str, message: str) -> None:
        self._refusal = BatonError(code, message)

    def on_say(self, level: int, text: str) -> None:
        _logger.log(level, "%s", text)

    def on_batch(self, serials: list[int]) -> None:
        """Announces a batch. The `start` messages of its items follow."""
        self._batches |= dict.fromkeys(serials, HeldBatch(serials))

    def on_start(self, serial: int, data: bytes, begin_by: float) -> None:
        job = wire.LeasedJob.FromString(data)
        attempt = Attempt(self, serial, job, not self.settings.aborts_on_lease_expiry(job.task))
        attempt.is_postponed = self._abandoned.is_running(attempt.id)
        self._attempts[serial] = attempt, self.loop.create_task(self._run(attempt, begin_by))
        if serial in self._batches:
            task = self._attempts[serial][1]
            task.add_done_callback(lambda _: self._batches.pop(serial).leave(serial))

    def on_stop(self, serial: int, code: str, message: str, holds_permits: bool) -> None:
        if serial in self._attempts:
            self._attempts[serial][0].stop(code, message, holds_permits)

    def on_interrupt(self, serial: int) -> None:
        if serial in self._attempts:
            self._attempts[serial][0].interrupt()

    def on_abandon(self, serial: int, message: str, reason: str = "lease_lost") -> None:
        if serial in self._attempts and not self._attempts[serial][0].is_over:
            attempt, task = self._attempts[serial]
            attempt.is_over, attempt.given_up = True, outcome_of_stop(reason, message)
            if reason == "lease_lost" and not attempt.has_returned:
                self._abandoned.add(attempt, task)
            attempt.stop("lease_lost", message)
            task.cancel(message)
            task.add_done_callback(lambda _: self._attempts.pop(serial, None))

    async def _run(self, attempt: Attempt, begin_by: float) -> None:
        if not self._begin(attempt, begin_by):
            del self._attempts[attempt.serial]
            return self.pipe.send("declined", attempt.serial)
        began_at = now()
        with observed(attempt.job):
            outcome = await self._finish(attempt)
            if outcome.kind in FAILURES:
                self._failures.add(attempt, outcome)
        if attempt.raised or attempt.given_up:
            self._log_exit()
        if isinstance(attempt.raised, LeaseLost) and (task := asyncio.current_task()):
            # A checkpoint was stale, which ends a function's job while its steps may still run.
            self._abandoned.add(attempt, task)
        # Break the reference cycles, so that the attempt is freed without the garbage collector.
        attempt.raised, attempt.interrupters = None, []
        attempt.on_expiry = None
        self._waits.forget(attempt.serial)
        if self._monitoring:
            self._monitoring.count(attempt.job.task, outcome.kind, now() - began_at)

    def _log_exit(self) -> None:
        """Logs a `sys.exit` that makes `asyncio.run` cancel jobs. Python would print nothing."""
        if isinstance(error := sys.exc_info()[1], SystemExit) and not self._has_logged_exit:
            self._has_logged_exit = True
            _logger.error(
                "sys.exit has ended the event loop of this worker, and interrupts its jobs. "
                "If a job has called it, use `with Worker(...)`, which has its own loop.",
                exc_info=error,
            )

    def _begin(self, attempt: Attempt, begin_by: float) -> bool:
        """Returns whether the attempt may begin. After `begin_by`, the link gives its job back.

        The time is checked again after `begun` is set, because the link may have read it just
        before.
        """
        has_timed_out = attempt.stop_reason and attempt.stop_order[0] in TIMEOUTS[:2]
        if self._refusal or has_timed_out or now() > begin_by:
            return False
        self._loop_state.begun = attempt.serial
        return now() <= begin_by

    async def _finish(self, attempt: Attempt) -> wire.Outcome:
        values = AttemptValues(attempt, self.settings.codec, lambda: self.limits)
        attempt.seal_chunks = values.seal_chunks
        attempt.checkpoints = ServerCheckpoints(attempt, values).exchange
        outcome = await attempt.settle(self._work(attempt, values))
        if attempt.given_up:
            return attempt.given_up
        if attempt.is_void:
            outcome = outcome_of_stop("lease_lost", LEASE_EXPIRED, outcome.error.stack)
        elif batch := self._batches.get(attempt.serial):
            batch.judge(attempt, outcome)
        if not values.is_plain(outcome.result):
            plain, outcome = outcome, await values.seal_result(outcome)
            if plain.HasField("limit_report"):
                outcome.limit_report.CopyFrom(plain.limit_report)
        attempt.is_over, attempt.seal_chunks, attempt.checkpoints = True, None, None
        del self._attempts[attempt.serial]
        self.pipe.send("outcome", attempt.serial, outcome.SerializeToString())
        # The loop was blocked. Flush at once, because the next handler may block it again.
        if self.block_watch.is_late:
            self.pipe.flush()
        return outcome

    async def _work(self, attempt: Attempt, values: AttemptValues) -> bytes | None:
        settings, name = self.settings, attempt.job.task
        if attempt.is_postponed:
            raise Ended(wire.Outcome(kind="snoozed", delay_ms=POSTPONED_MS))
        await values.open_input()
        # The lease may have expired while this process was blocked or suspended. The link then
        # either renews it or abandons the job.
        await self.wait_for_lease()
        if name in settings.functions:
            # A step that seems deadlocked is only logged: an error could start the run's
            # compensations.
            WAITER.set(JobWaits(attempt.serial, self._waits.note, None))
            return await run_function(settings.functions[name], self, attempt, values)
        if name not in settings.tasks:
            message = f'this worker has no task "{name}"; it has {", ".join(settings.tasks)}'
            raise failed(job_error("task_not_found", message))
        if attempt.job.has_streams:
            attempt.chunks.announce()
        if batch := self._batches.get(attempt.serial):
            return await batch.join(settings.tasks[name], attempt)
        if name in settings.modules:
            attempt.job.trace_parent = tracing.trace_parent() or attempt.job.trace_parent
            return await self._processes.run(settings.modules[name], attempt)
        return await run_handler(settings.tasks[name], attempt)

    async def _watch_waits(self) -> None:
        while True:
            await asyncio.sleep(POLL_INTERVAL_S)
            self._waits.log_if_stuck()
            self._abandoned.forget_ended()

    async def _renew(self, token: Callable[[], object], kind: str = "credential") -> None:
        """Gives the link the current token, because its process cannot call the user's function.

        A worker without a connection asks more often. Its old token may be the reason, and its
        lease would expire before the next regular call, so that its jobs ran a second time.
        """
        asked_at, warned_at = now(), -math.inf
        while True:
            await asyncio.sleep(_OUTAGE_INTERVALS_S[kind])
            if self.is_connected and now() < asked_at + _TOKEN_INTERVAL_S:
                continue
            asked_at = now()
            try:
                self.pipe.send(kind, await self.threads.run(token))
            except Exception as error:
                if asked_at >= warned_at + _TOKEN_INTERVAL_S:
                    warned_at = asked_at
                    _logger.warning("cannot renew the token: %s", error)
