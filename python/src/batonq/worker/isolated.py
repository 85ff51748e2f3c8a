"""The process of isolated tasks. `def` handlers run on its main thread, so they can use signals."""

import asyncio
import faulthandler
import logging
import os
import signal
import sys
import threading
from contextlib import ExitStack, suppress
from functools import partial
from importlib import import_module
from multiprocessing import spawn
from pkgutil import resolve_name
from queue import SimpleQueue
from typing import Any

from ..client.defaults import follow_worker
from ..client.guards import Waiter
from ..discovery import loaded_members_of, members_of
from ..embed import process
from ..gen import wire
from ..operating_system import resident_bytes
from ..tasks import Task
from .attempt import Attempt
from .executor import JobExecutor
from .failures import FAILURES, FailureLog, active_sentry, observed
from .handler import run_handler
from .host import Host
from .job_log import capture_logs, has_console, log_to_console
from .signals import handling
from .threads import Threads
from .waits import JobWaits


def main() -> None:
    made: SimpleQueue[Threads] = SimpleQueue()

    async def listen() -> None:
        try:
            host = _IsolatedHost(Threads(given_count=1))
            host.loop.set_default_executor(JobExecutor())
            made.put(host.threads)
            await host.pipe.attach()
            await host.pipe.closed.wait()
        finally:
            os.killpg(0, signal.SIGKILL)

    # A supervisor's SIGTERM drains the worker, and must not end its jobs.
    with handling(lambda _: None, signal.SIGTERM):
        threading.Thread(target=asyncio.run, args=[listen()], daemon=True).start()
        made.get().serve()


class _IsolatedHost(Host):
    def on_configure(self, setup: dict[str, Any]) -> None:
        self._setup = setup
        self._tasks: dict[str, Task[..., Any]] = {}
        self._is_set_up = False
        self._failures = FailureLog()
        self.namespace = setup["namespace"]
        follow_worker(setup["connection"])
        process.inherited = setup["place"]
        sys.argv = setup["argv"]
        faulthandler.enable(setup["crash_fd"])

    def on_start(self, serial: int, module: str, data: bytes, outlasts_lease: bool) -> None:
        self._attempt = Attempt(self, serial, wire.LeasedJob.FromString(data), outlasts_lease)
        self._attempt.checkpoints = partial(self.ask, "checkpoint", serial)
        self._running = self.loop.create_task(self._run(module, self._attempt))

    def on_stop(self, serial: int, code: str, message: str, holds_permits: bool) -> None:
        if self._attempt.serial == serial:
            self._attempt.stop(code, message, holds_permits)

    def on_exit(self) -> None:
        """Lets the main thread return, so that the interpreter exits normally and runs `atexit`."""
        self._running = self.loop.create_task(self.threads.close(0))

    def waiter_of(self, serial: int) -> Waiter:
        return JobWaits(serial, partial(self.pipe.send, "wait"), None)

    async def _run(self, module: str, attempt: Attempt) -> None:
        async def work() -> bytes | None:
            name = attempt.job.task
            try:
                if name not in self._tasks:
                    # Imports can be slow. As a transfer, they do not count towards a timeout.
                    with attempt.transfer():
                        self._tasks[name] = await self.threads.run(lambda: self._load(module, name))
            finally:
                # Only after the import has the user's program set up Sentry and OpenTelemetry.
                stack.enter_context(observed(attempt.job, has_span=False))
            return await run_handler(self._tasks[name], attempt)

        with ExitStack() as stack:
            outcome = await attempt.settle(work())
            attempt.is_over = True
            # Report here: the worker's process gets only text, and Sentry needs the exception
            # itself.
            if is_reported := outcome.kind in FAILURES and bool(active_sentry()):
                self._failures.add(attempt, outcome)
        # The process may be killed without a flush.
        with suppress(OSError, ValueError, AttributeError):
            sys.stdout.flush()
        self.pipe.send("outcome", outcome.SerializeToString(), is_reported, resident_bytes())

    def _load(self, module: str, name: str) -> Task[..., Any]:
        setup = self._setup
        if not self._is_set_up:
            logging.root.setLevel(setup["level"])
            if setup["setup"]:
                resolve_name(setup["setup"])()
            spawn.prepare(setup["main"])
            self.around = [resolve_name(path) for path in setup["around"]]
            self.fatal = [resolve_name(path) for path in setup["fatal"]]
            self._is_set_up = True
        task: Task[..., Any] = (
            resolve_name(module)(name) if ":" in module else _task_in(module, name)
        )
        if setup["has_console"] and not has_console():
            log_to_console()
        capture_logs()
        return task


def _task_in(module_name: str, name: str) -> Task[..., Any]:
    module = import_module(module_name)
    # The worker may never have run this module's lazy imports, and one of them may fail.
    for members in (loaded_members_of, members_of):
        for one in members(module):
            if isinstance(one, Task) and one.name == name:
                return one
    raise KeyError(name)
