"""The life of a worker: start, graceful shutdown and signals."""

import asyncio
import logging
import os
import signal
import threading
import traceback
from collections.abc import Iterable
from concurrent.futures import Future
from contextlib import suppress
from datetime import datetime
from inspect import CO_COROUTINE
from types import ModuleType
from typing import TYPE_CHECKING, Any, Self, Unpack

from ..client.defaults import follow_worker
from ..client.guards import OPEN_WAITS
from ..duration import Duration
from ..errors import BatonError, refuse
from ..link.lifetime import Lifetime, read_lifetime
from ..tasks import Task
from .activation import Function
from .executor import JobExecutor
from .job_log import capture_logs
from .runner import Runner
from .settings import Settings, WorkerOptions
from .signals import handling

if TYPE_CHECKING:
    from .monitoring import Monitoring

_logger = logging.getLogger("batonq.worker")

# How often a paused worker checks whether this process waits for a job's result. During a shutdown,
# the job of an open request starts up to this much later.
_PAUSE_CHECK_SECONDS = 0.05


class Worker:
    """Runs tasks and durable functions. Pass a module to run all those at its top level.

    Call `run()` in a process of its own. `with worker:` runs it in a background thread, and
    `async with worker:` on your event loop. Both wait for the connection, and drain at their end.
    """

    def __init__(
        self,
        tasks: Iterable[Task[..., Any] | Function | ModuleType],
        **options: Unpack[WorkerOptions],
    ) -> None:
        self._settings = Settings(tasks, options)
        self._runner: Runner | None = None
        self._tasks_lock = threading.Lock()
        self._is_started = self._is_ending = self._is_forced = False
        self._connected: Future[None] = Future()
        self._outcomes_s_max: float | None = None

    def run(
        self, *, until: datetime | Duration | None = None, idle: Duration | None = None
    ) -> None:
        """Runs the worker until it stops. SIGTERM or SIGINT calls `drain`, a second one `stop`.

        With `until`, an instant or a duration from now, the worker stops by that time, and starts
        only jobs and steps whose timeouts end 2 s before it. With `idle`, at least 1 s, the worker
        drains when it has had no job for that long.

        Raises `BatonError` if the server refuses the worker.
        """
        self._run_for(read_lifetime(until, idle))

    def _run_for(self, lifetime: Lifetime) -> None:
        if not self._is_started:
            self._settings.lifetime = lifetime
        with handling(self._on_signal, signal.SIGINT, signal.SIGTERM):
            self._run_loop(self._connected)

    def drain(self) -> None:
        """Begins a graceful shutdown: running jobs finish, and the others are returned."""
        self._is_ending = True
        if self._runner is not None:
            with suppress(RuntimeError):
                self._runner.loop.call_soon_threadsafe(self._shut_down, self._runner)

    def stop(self) -> None:
        """Like `drain`, but handlers get only half a second. Their jobs run again."""
        self._is_forced = True
        self.drain()

    def _pause(self, seconds: float) -> None:
        """Takes no new jobs for `seconds`, without shutting down. A signal handler may call it.

        The pause ends early if this process waits for a job's result. The waiter may be an open
        request, which the application's shutdown waits for in turn.
        """
        if (runner := self._runner) is None:
            return
        ends_at = runner.loop.time() + seconds

        def check() -> None:
            if self._runner is not runner or runner.loop.time() >= ends_at:
                return
            if OPEN_WAITS:
                runner.pipe.send("pause", 0)
            else:
                runner.loop.call_later(_PAUSE_CHECK_SECONDS, check)

        with suppress(RuntimeError):
            runner.loop.call_soon_threadsafe(runner.pipe.send, "pause", seconds)
            runner.loop.call_soon_threadsafe(runner.loop.call_later, _PAUSE_CHECK_SECONDS, check)

    def __enter__(self) -> Self:
        try:
            self._start_thread().result()
        except BaseException:
            self.stop()
            raise
        return self

    def _start_thread(self) -> Future[None]:
        def run() -> None:
            try:
                self._run_loop(started)
            except BaseException as error:
                if started.done():
                    raise
                started.set_exception(error)

        started: Future[None] = Future()
        self._thread = threading.Thread(target=run, name="baton-worker", daemon=True)
        self._thread.start()
        return started

    def __exit__(self, *_: object) -> None:
        self.drain()
        self._thread.join()

    async def __aenter__(self) -> Self:
        await self._start_task(None)
        return self

    async def _start_task(self, seconds: float | None) -> bool:
        """Starts the worker on the running loop. Returns whether it connected within `seconds`."""
        started: Future[None] = Future()
        self._task = asyncio.create_task(self._serve(started))
        try:
            either = [self._task, asyncio.wrap_future(started)]
            await asyncio.wait(either, timeout=seconds, return_when=asyncio.FIRST_COMPLETED)
        except BaseException:
            self.stop()
            raise
        if self._task.done():
            self._task.result()
        return started.done()

    async def __aexit__(self, *_: object) -> None:
        self.drain()
        await self._task

    def _run_loop(self, started: Future[None]) -> None:
        # Not `asyncio.run`, which would wait for handlers that ignore their cancellation.
        loop = asyncio.new_event_loop()
        loop.set_default_executor(JobExecutor())
        try:
            _run_through_exits(loop, loop.create_task(self._serve(started)))
        finally:
            if left := [task for task in asyncio.all_tasks(loop) if task.cancel()]:
                loop.run_until_complete(
                    asyncio.wait(left, timeout=self._settings.lifetime.bound(1))
                )
            loop.close()

    def _add(self, tasks: Iterable[Task[..., Any]], queues: Iterable[str]) -> None:
        """Adds tasks and queues, also while the worker runs. Any thread may call it."""
        with self._tasks_lock:
            self._settings.add_queues(queues)
            self._settings.add(tasks)
            if self._runner is not None:
                self._runner.send_added_tasks()

    async def _serve(self, started: Future[None]) -> None:
        if self._is_started:
            refuse("a worker can be started only once")
        self._is_started = True
        monitoring = self._monitor()
        try:
            await self._run_links(started, monitoring)
        finally:
            if monitoring:
                monitoring.close()

    def _monitor(self) -> "Monitoring | None":
        settings = self._settings
        if settings.metrics_address is None:
            return None
        from .monitoring import Monitoring, Reading

        def read() -> Reading:
            if (it := self._runner) is None:
                return Reading()
            return Reading(
                it.running_count, it.is_connected, it.is_draining, it.block_watch.blocked_s
            )

        host, port = settings.metrics_address
        try:
            names = [task.name for task in settings.hello.tasks]
            monitoring = Monitoring((host, port), names, settings.hello.slots, read)
        except OSError as error:
            # Keep running: jobs matter more than metrics, and the failing probes show the problem.
            _logger.error("cannot serve metrics and probes on %s:%d: %s", host, port, error)
            return None
        _logger.info("serving metrics and probes on %s:%d", host, monitoring.port)
        return monitoring

    async def _run_links(self, started: Future[None], monitoring: "Monitoring | None") -> None:
        def on_ready() -> None:
            if not started.done():
                started.set_result(None)

        capture_logs()
        follow_worker(self._settings.connection)
        while not self._is_ending:
            runner = Runner(self._settings, on_ready, monitoring)
            await runner.start()
            with self._tasks_lock:
                self._runner = runner
                # Another thread may have added tasks while `_runner` was unset or the previous one.
                runner.send_added_tasks()
            if self._is_ending:
                self._shut_down(runner)
            code = await runner.wait()
            if runner.is_draining:
                break
            problem = f"the worker's link process has ended with code {code}"
            if not started.done():
                raise BatonError("internal", problem)
            _logger.error("%s; its jobs will run again, and a new one starts", problem)
            await asyncio.sleep(1)
        on_ready()

    def _shut_down(self, runner: Runner) -> None:
        if not runner.is_draining:
            _logger.info("shutting down after the running jobs")
            if self._settings.drain_timeout_ms is not None:
                runner.loop.call_later(self._settings.drain_timeout_ms / 1_000, self.stop)
        runner.is_draining = True
        runner.pipe.send("shut_down", self._is_forced, self._outcomes_s_max)

    def _on_signal(self, number: int) -> None:
        if self._is_forced:
            # `stop` has not ended the worker, so a handler blocks the loop. Exit at once; the link
            # reports the jobs as lost.
            os._exit(128 + number)
        elif self._is_ending:
            self.stop()
        else:
            self.drain()


def _run_through_exits(loop: asyncio.AbstractEventLoop, main: asyncio.Task[None]) -> None:
    """Runs `main` to its end, and restarts the loop when `sys.exit` in another task stops it.

    That task keeps the `SystemExit` as its error, so only its job fails.
    """
    while not main.done():
        try:
            loop.run_until_complete(main)
        except (SystemExit, KeyboardInterrupt) as error:
            frames = (frame for frame, _ in traceback.walk_tb(error.__traceback__))
            # An exit that no coroutine has raised comes from a signal handler of the program.
            if main.done() or not any(one.f_code.co_flags & CO_COROUTINE for one in frames):
                raise
    main.result()
