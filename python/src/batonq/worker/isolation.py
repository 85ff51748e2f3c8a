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
from collections.abc import Iterable
from contextlib import suppress
from typing import Any

from ..errors import BatonError, refuse
from ..gen import wire
from ..job_error import job_error
from ..pipe import Pipe
from ..tasks import Task
from .attempt import Attempt
from .host import Around
from .outcome import Ended

_LOOK_INTERVAL_S = 0.5


def module_of(task: Task[..., Any]) -> str:
    """The module from which another process can import the task."""
    for name in (task.function.__module__, *sys.modules):
        scope = getattr(sys.modules.get(name), "__dict__", {})
        found = [one for one in list(scope.values()) if type(one) is Task]
        if "__file__" in scope and any(one.signature is task.signature for one in found):
            return name
    refuse(f'the isolated task "{task.name}" must be defined at the top level of a module')


def setup_of(
    modules: Iterable[str], around: Around | None, fatal: list[Any], connection: dict[str, object]
) -> dict[str, Any]:
    """What a new process needs to find the user's code."""
    path = around and _path_of("around", around)
    paths = [_path_of("fatal", one) for one in fatal]
    main, program = {}, sys.modules["__main__"]
    if "__main__" in (*modules, *(one.__module__ for one in (around, *fatal) if one)):
        is_named = program.__spec__ and not program.__spec__.name.endswith("__main__")
        if program.__spec__ and is_named:
            main = {"init_main_from_name": program.__spec__.name}
        else:
            main = {"init_main_from_path": os.path.abspath(program.__file__ or "")}
    try:
        copied = json.loads(json.dumps(connection, default=os.fspath))
    except TypeError:
        copied = None
    return {"connection": copied, "around": path, "fatal": paths, "main": main, "argv": sys.argv}


def _path_of(option: str, code: Any) -> str:
    path = f"{code.__module__}:{getattr(code, '__qualname__', '<unnamed>')}"
    if "<" in path:
        refuse(f"with isolated tasks, `{option}` must be defined at the top level of a module")
    return path


class Processes:
    def __init__(self, link: Pipe, setup: dict[str, Any], jobs_max: int) -> None:
        self._link = link
        self._setup = setup
        self._jobs_max = jobs_max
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
        if process.job_count < self._jobs_max:
            self._idle.append(process)
        else:
            await self._kill(process)
        if outcome.kind != "succeeded":
            raise Ended(outcome)
        return outcome.result or None

    async def close(self) -> None:
        await asyncio.gather(*map(self._kill, list(self._all)))

    async def _start(self) -> "_Process":
        process = _Process()
        await process.start(self._setup)
        self._all.add(process)
        self._link.send("children", [one.popen.pid for one in self._all])
        return process

    async def _kill(self, process: "_Process") -> None:
        self._all.discard(process)
        self._link.send("children", [one.popen.pid for one in self._all])
        await process.kill()


class _Process:
    """The methods `on_*` are its messages."""

    job_count = 0
    _attempt: Attempt | None = None

    async def start(self, setup: dict[str, Any]) -> None:
        self._pipe = Pipe(self)
        self._crash_report = tempfile.TemporaryFile()  # noqa: SIM115 - Closed by `kill`.
        fd = self._crash_report.fileno()
        self.popen = await self._pipe.spawn(f"{__package__}.isolated", fd, is_apart=True)
        self._pipe.send("configure", {**setup, "crash_fd": fd, "level": logging.root.level})

    async def run(self, module: str, attempt: Attempt) -> wire.Outcome:
        attempt.raise_if_stopped()
        self.job_count += 1
        self._attempt = attempt
        self._outcome: asyncio.Future[bytes] = attempt.host.loop.create_future()
        self._pipe.send("start", attempt.serial, module, attempt.job.SerializeToString())
        attempt.listeners.append(
            lambda _: self._pipe.send("stop", attempt.serial, *attempt.stop_order)
        )
        # The pipe does not tell of a crash while a fork of the process has it open.
        while not self._outcome.done():
            code = self.popen.poll()
            await asyncio.wait([self._outcome], timeout=_LOOK_INTERVAL_S if code is None else 0.01)
            if code is not None and not self._outcome.done():
                raise self._crash(code)
        self._attempt = None
        return wire.Outcome.FromString(self._outcome.result())

    async def kill(self) -> None:
        with suppress(OSError):
            os.killpg(self.popen.pid, signal.SIGKILL)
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

    def on_outcome(self, data: bytes) -> None:
        self._outcome.set_result(data)

    def on_log(self, *message: object) -> None:
        self._forward("log", *message)

    def on_progress(self, *message: object) -> None:
        self._forward("progress", *message)

    def on_transfer(self, *message: object) -> None:
        self._forward("transfer", *message)

    def _forward(self, *message: object) -> None:
        if self._attempt is not None:
            self._attempt.host.pipe.send(*message)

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
