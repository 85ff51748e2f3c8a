"""Runs the jobs that one link starts. The methods `on_*` are the link's messages."""

import asyncio
import logging
import os
from collections.abc import Callable
from contextlib import suppress
from uuid import uuid4

from ..client.guards import WORKER_LOOPS
from ..errors import BatonError
from ..gen import wire
from ..job_error import job_error
from ..pipe import now
from ..values import PAYLOAD_BYTES_MAX_DEFAULT, ValueLimits
from .attempt import Attempt
from .attempt_values import AttemptValues
from .connected_host import ConnectedHost
from .function_job import run_function
from .handler import run_handler
from .isolation import Processes
from .outcome import failed
from .registration import register
from .settings import Settings

_CLEAN_UP_S = 0.5
_TOKEN_INTERVAL_S = 5
_FAILURE_WINDOW_S = 10
_FAILURES_LOGGED_MAX = 10
_logger = logging.getLogger("batonq.worker")


class Runner(ConnectedHost):
    def __init__(self, settings: Settings, on_ready: Callable[[], object]) -> None:
        super().__init__(settings)
        self._on_ready = on_ready
        self._processes = Processes(self.pipe, settings.isolation, settings.jobs_per_process)
        self._attempts: dict[int, tuple[Attempt, asyncio.Task[None]]] = {}
        self._chores: dict[str, asyncio.Task[None]] = {}
        self._refusal: BatonError | None = None
        self._failure_window = self._failure_count = 0

    async def start(self) -> None:
        settings, endpoint = self.settings, self.settings.endpoint
        if callable(token := endpoint.credential):
            endpoint = endpoint._replace(credential=await self.threads.run(token))
            self._chores["token"] = self.loop.create_task(self._renew(token))
        settings.hello.worker_id, settings.hello.pid = str(uuid4()), os.getpid()
        self._link = await self.pipe.spawn("batonq.link.program")
        hello = settings.hello.SerializeToString()
        self.pipe.send("configure", os.getpid(), endpoint._asdict(), hello)

    async def wait(self) -> int:
        """Returns the exit code of the link. Raises `BatonError` if the worker was refused."""
        WORKER_LOOPS.add(self.loop)
        try:
            await self.pipe.closed.wait()
        finally:
            WORKER_LOOPS.discard(self.loop)
            tasks = [task for _, task in self._attempts.values()]
            for serial in list(self._attempts):
                self.on_abandon(serial, "the worker has stopped")
            for chore in self._chores.values():
                chore.cancel()
            self.pipe.close()
            self.fail_requests()
            if tasks:
                await asyncio.wait(tasks, timeout=_CLEAN_UP_S)
            await self._processes.close()
            code = await self.threads.run(self._link.wait)
            await self.threads.close(_CLEAN_UP_S)
        if self._refusal is not None:
            raise self._refusal
        return code

    def on_welcome(self, data: bytes) -> None:
        async def introduce() -> None:
            settings = self.settings
            await register(self, settings.workflows, settings.removed_steps, settings.schedules)
            self.registered.set()
            self._on_ready()
            names = ", ".join(task.name for task in self.settings.hello.tasks)
            _logger.info("connected to %s, with the tasks %s", welcome.server, names)

        welcome = wire.Welcome.FromString(data)
        self.connection_count += 1
        self.features = welcome.features.split()
        self.limits = ValueLimits(
            welcome.payload_bytes_max or PAYLOAD_BYTES_MAX_DEFAULT,
            welcome.value_bytes_max,
            welcome.HasField("value_bytes_max"),
        )
        with suppress(KeyError):
            self._chores["register"].cancel()
        self._chores["register"] = self.loop.create_task(introduce())

    def on_lease(self, ends_at: float) -> None:
        self._lease_ends_at = ends_at
        self.pipe.send("alive")

    def on_draining(self) -> None:
        self.is_draining = True

    def on_refused(self, code: str, message: str) -> None:
        self._refusal = BatonError(code, message)

    def on_say(self, level: int, text: str) -> None:
        _logger.log(level, "%s", text)

    def on_start(self, serial: int, data: bytes) -> None:
        attempt = Attempt(self, serial, wire.LeasedJob.FromString(data))
        self._attempts[serial] = attempt, self.loop.create_task(self._run(attempt))

    def on_stop(self, serial: int, code: str, message: str) -> None:
        if serial in self._attempts:
            self._attempts[serial][0].stop(code, message)

    def on_abandon(self, serial: int, message: str) -> None:
        if serial in self._attempts and not self._attempts[serial][0].is_over:
            attempt, task = self._attempts[serial]
            attempt.is_over = True
            attempt.stop("lease_lost", message)
            task.cancel(message)
            task.add_done_callback(lambda _: self._attempts.pop(serial, None))

    async def _run(self, attempt: Attempt) -> None:
        values = AttemptValues(attempt, self.settings.codec, lambda: self.limits)
        attempt.seal_chunks = values.seal_chunks
        outcome = await attempt.settle(self._work(attempt, values))
        if attempt.is_over:
            return
        if not values.is_plain(outcome.result):
            outcome = await values.seal_result(outcome)
        attempt.is_over, attempt.seal_chunks = True, None
        del self._attempts[attempt.serial]
        self.pipe.send("outcome", attempt.serial, outcome.SerializeToString())
        if outcome.kind in ("retry", "failed", "timed_out"):
            self._log_failure(attempt, outcome.error)

    async def _work(self, attempt: Attempt, values: AttemptValues) -> bytes | None:
        settings, name = self.settings, attempt.job.task
        await values.open_input()
        # This process was blocked or suspended. The link renews the lease, or abandons the job.
        while not self.has_lease:
            await asyncio.sleep(0.01)
        if name in settings.functions:
            return await run_function(settings.functions[name], self, attempt, values)
        if name not in settings.tasks:
            message = f'this worker has no task "{name}"; it has {", ".join(settings.tasks)}'
            raise failed(job_error("task_not_found", message))
        if attempt.job.has_streams:
            attempt.chunks.announce()
        if name in settings.modules:
            return await self._processes.run(settings.modules[name], attempt)
        return await run_handler(settings.tasks[name], attempt)

    def _log_failure(self, attempt: Attempt, error: wire.JobError) -> None:
        window = int(now() / _FAILURE_WINDOW_S)
        self._failure_count = self._failure_count + 1 if window == self._failure_window else 1
        self._failure_window = window
        if self._failure_count <= _FAILURES_LOGGED_MAX:
            # Only the server finds all that a message can hold of a secret.
            text = "see the job" if attempt.redactor else error.stack or error.message
            job = attempt.job
            _logger.warning("%s %s #%d failed: %s", job.task, job.job_id, job.attempt, text)
        elif self._failure_count == _FAILURES_LOGGED_MAX + 1:
            _logger.warning("further failures of these %d s are not logged", _FAILURE_WINDOW_S)

    async def _renew(self, token: Callable[[], str]) -> None:
        while True:
            await asyncio.sleep(_TOKEN_INTERVAL_S)
            try:
                self.pipe.send("credential", await self.threads.run(token))
            except Exception as error:
                _logger.warning("cannot renew the token: %s", error)
