"""The pool of processes for isolated tasks. Each runs one attempt at a time.

A process, and all that it has started, is killed when its attempt is abandoned.
"""

import asyncio
import json
import logging
import os
import signal
import sys
import tempfile
from collections.abc import Callable, Iterable
from contextlib import suppress
from typing import Any

from ..discovery import loaded_members_of
from ..errors import BatonError, refuse
from ..gen import wire
from ..job_error import job_error
from ..pipe import Pipe, now
from ..tasks import Task
from .attempt import Attempt
from .job_log import has_console
from .outcome import Ended

_LOOK_INTERVAL_S = 0.5
_EXIT_S_MAX = 5
"""How long a retiring process may take to run `atexit`, and to flush logs and error trackers."""

NoteWait = Callable[[int, str, int], object]


def module_of(task: Task[..., Any]) -> str:
    """The module from which another process can import the task."""
    if task._finder:
        return task._finder
    for name in (task.function.__module__, *sys.modules):
        module = sys.modules.get(name)
        is_in_it = any(one.signature is task.signature for one in loaded_members_of(module))
        if is_in_it and "__file__" in vars(module):
            return name
    refuse(f'the isolated task "{task.name}" must be defined at the top level of a module')


def setup_of(
    modules: Iterable[str], around: list[Any], fatal: list[Any], connection: dict[str, object]
) -> dict[str, Any]:
    """What a new process needs to find the user's code."""
    arounds = [_path_of("around", one) for one in around]
    paths = [_path_of("fatal", one) for one in fatal]
    main, program = {}, sys.modules["__main__"]
    if "__main__" in (*modules, *(one.__module__ for one in (*around, *fatal))):
        is_named = program.__spec__ and not program.__spec__.name.endswith("__main__")
        if program.__spec__ and is_named:
            main = {"init_main_from_name": program.__spec__.name}
        else:
            main = {"init_main_from_path": os.path.abspath(program.__file__ or "")}
    try:
        copied = json.loads(json.dumps(connection, default=os.fspath))
    except TypeError:
        copied = None
    return {"connection": copied, "around": arounds, "fatal": paths, "main": main, "argv": sys.argv}


def _path_of(option: str, code: Any) -> str:
    path = f"{code.__module__}:{getattr(code, '__qualname__', '<unnamed>')}"
    if "<" in path:
        refuse(f"with isolated tasks, `{option}` must be defined at the top level of a module")
    return path


class Processes:
    def __init__(self, link: Pipe, setup: dict[str, Any], note_wait: NoteWait) -> None:
        self._link = link
        self._setup = setup
        self._note_wait = note_wait
        self._ending: set[asyncio.Task[None]] = set()
        self._idle: list[_Process] = []
        self._all: set[_Process] = set()

    async def run(self, module: str, attempt: Attempt) -> bytes | None:
        while self._idle and self._idle[-1].popen.poll() is not None:
            await self._kill(self._idle.pop())
        process = self._idle.pop() if self._idle else await self._start()
        try:
            outcome = await process.run(module, attempt)
        except BaseException:
            await self._kill(process)
            raise
        setup = self._setup
        has_room = (
            process.job_count < setup["jobs_max"] and process.memory_bytes <= setup["bytes_max"]
        )
        # The process of a void attempt was killed, even if its outcome has still arrived.
        if has_room and not attempt.is_void:
            self._idle.append(process)
        else:
            self._retire(process)
        if outcome.kind != "succeeded":
            raise Ended(outcome)
        return outcome.result or None

    async def close(self) -> None:
        while self._idle:
            self._retire(self._idle.pop())
        await asyncio.gather(*self._ending)
        await asyncio.gather(*map(self._kill, list(self._all)))

    def _retire(self, process: "_Process") -> None:
        async def end() -> None:
            await process.exit()
            await self._kill(process)

        self._ending.add(task := asyncio.create_task(end()))
        task.add_done_callback(self._ending.discard)

    async def _start(self) -> "_Process":
        process = _Process(self._note_wait)
        await process.start(self._setup)
        self._all.add(process)
        self._link.send("children", [one.popen.pid for one in self._all])
        return process

    async def _kill(self, process: "_Process") -> None:
        self._all.discard(process)
        self._link.send("children", [one.popen.pid for one in self._all])
        await process.kill()


class _Process:
    """One child process. The methods `on_*` handle the messages that it sends."""

    job_count = memory_bytes = 0
    _attempt: Attempt | None = None

    def __init__(self, note_wait: NoteWait) -> None:
        self.on_wait = note_wait
        self._exchanges: set[asyncio.Task[None]] = set()

    async def start(self, setup: dict[str, Any]) -> None:
        self._pipe = Pipe(self)
        self._crash_report = tempfile.TemporaryFile()  # noqa: SIM115 - Closed by `kill`.
        fd = self._crash_report.fileno()
        self.popen = await self._pipe.spawn(f"{__package__}.isolated", fd, is_apart=True)
        logs = {"level": logging.root.level, "has_console": has_console()}
        self._pipe.send("configure", {**setup, **logs, "crash_fd": fd})

    async def run(self, module: str, attempt: Attempt) -> wire.Outcome:
        # If the attempt was already told to stop, do not start its handler.
        attempt.raise_if_stopped()
        self.job_count += 1
        self._attempt = attempt
        self._outcome: asyncio.Future[bytes] = attempt.host.loop.create_future()
        job = attempt.job.SerializeToString()
        self._pipe.send("start", attempt.serial, module, job, attempt.outlasts_lease)
        attempt.listeners.append(
            lambda _: self._pipe.send(
                "stop", attempt.serial, *attempt.stop_order, attempt.holds_permits
            )
        )
        attempt.interrupters.append(self._signal)
        # Poll for a crash: the pipe stays open as long as a fork of the crashed process has it.
        while not self._outcome.done():
            code = self.popen.poll()
            await asyncio.wait([self._outcome], timeout=_LOOK_INTERVAL_S if code is None else 0.01)
            if code is not None and not self._outcome.done():
                raise self._crash(code)
        self._attempt = None
        attempt.interrupters.remove(self._signal)
        return wire.Outcome.FromString(self._outcome.result())

    async def exit(self) -> None:
        self._pipe.send("exit")
        deadline = now() + _EXIT_S_MAX
        while self.popen.poll() is None and now() < deadline:
            await asyncio.sleep(0.02)

    def _signal(self) -> None:
        with suppress(OSError):
            os.killpg(self.popen.pid, signal.SIGKILL)

    async def kill(self) -> None:
        self._signal()
        self._pipe.close()
        self._crash_report.close()
        while self.popen.poll() is None:
            await asyncio.sleep(0.005)

    def _crash(self, code: int) -> Ended:
        how = f"exited with code {code}"
        if code < 0:
            how = f"was killed by signal {-code} ({signal.strsignal(-code)})"
        stack = os.pread(self._crash_report.fileno(), 16_384, 0).decode(errors="replace")
        error = job_error("process_crashed", f"the process of the attempt {how}", stack)
        return Ended(wire.Outcome(kind="retry", error=error))

    def on_outcome(self, data: bytes, is_reported: bool, memory_bytes: int) -> None:
        self.memory_bytes = memory_bytes
        if self._attempt is not None:
            self._attempt.is_reported = is_reported
        self._outcome.set_result(data)

    def on_log(self, *message: object) -> None:
        self._forward("log", *message)

    def on_progress(self, *message: object) -> None:
        self._forward("progress", *message)

    def on_transfer(self, serial: int, is_under_way: bool, has_returned: bool) -> None:
        if self._attempt is not None:
            self._attempt.has_returned = has_returned
        self._forward("transfer", serial, is_under_way, has_returned)

    def _forward(self, *message: object) -> None:
        if self._attempt is not None:
            self._attempt.host.pipe.send(*message)

    def on_checkpoint(self, ticket: int, serial: int, text: bytes) -> None:
        """Saves or loads a checkpoint for the child, which has no connection and no codec."""

        async def exchange(attempt: Attempt | None) -> None:
            reply: object = ("stale_lease", "the attempt is over")
            try:
                # A thread of an earlier attempt may still run in this process.
                if attempt is not None and attempt.serial == serial and attempt.checkpoints:
                    reply = await attempt.checkpoints(text)
            except Exception as error:
                reply = (getattr(error, "code", "internal"), str(error))
            self._pipe.send("reply", ticket, reply)

        self._exchanges.add(task := asyncio.create_task(exchange(self._attempt)))
        task.add_done_callback(self._exchanges.discard)

    def on_append(self, ticket: int, _serial: int, data: bytes) -> None:
        async def write(attempt: Attempt, append: wire.StreamAppend) -> None:
            try:
                for chunk in append.chunks:
                    await attempt.stream(append.stream).awrite(json.loads(chunk))
                self._pipe.send("reply", ticket, b"")
            except BatonError as error:
                self._pipe.send("reply", ticket, (error.code, error.message))

        if self._attempt is not None:
            append = wire.StreamAppend.FromString(data)
            self._writing = asyncio.create_task(write(self._attempt, append))
