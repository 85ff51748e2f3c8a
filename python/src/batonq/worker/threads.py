"""Runs blocking code in threads, which are reused and never keep the process alive."""

import asyncio
import contextvars
import ctypes
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from queue import SimpleQueue
from typing import Any

from ..pipe import Batcher


class Abandoned(BaseException):
    """Raised in a thread whose result no longer counts. Another attempt may already run."""


class _Work:
    thread: threading.Thread | None = None
    is_interrupted = is_thread_reused = False
    value: Any = None
    error: BaseException | None = None

    def __init__(
        self, function: Callable[[], object], done: asyncio.Future[None], under_way: set[object]
    ) -> None:
        self.under_way = under_way
        self.function = function
        self.done = done
        self.context = contextvars.copy_context()
        self.lock = threading.Lock()


class Threads:
    """Has a thread for each call under way, so that an abandoned call holds up no other."""

    def __init__(self, given_count: int = 0) -> None:
        """`given_count` is the number of threads on which the caller will call `serve` itself."""
        self._loop = asyncio.get_running_loop()
        self._queue: SimpleQueue[_Work | None] = SimpleQueue()
        self._finished = Batcher(self._deliver)
        self._idle_count = given_count
        self._abandoned: list[threading.Thread] = []

    async def run[T](
        self,
        function: Callable[[], T],
        interrupters: list[Callable[[], object]] | None = None,
        under_way: set[object] | None = None,
    ) -> T:
        """Runs `function` in a thread. A cancellation raises `Abandoned` at its next Python line.

        `interrupters` gets a callback that raises `Abandoned` too, while this call keeps waiting
        for the thread. `under_way` has an entry until `function` has ended, even after a
        cancellation.
        """
        if self._idle_count:
            self._idle_count -= 1
        else:
            threading.Thread(target=self.serve, name="baton-handler", daemon=True).start()
        work = _Work(
            function, self._loop.create_future(), set() if under_way is None else under_way
        )
        work.under_way.add(work)
        if interrupters is not None:
            interrupters.append(lambda: self._interrupt(work))
        self._queue.put(work)
        try:
            await work.done
        except asyncio.CancelledError:
            self._interrupt(work)
            raise
        if work.error is not None:
            raise work.error
        value: T = work.value
        return value

    def serve(self) -> None:
        with suppress(Abandoned):
            while self._serve_one():
                pass

    async def close(self, patience_s: float) -> None:
        """Ends the threads, and waits up to `patience_s` for abandoned ones to clean up."""
        self._queue.put(None)
        deadline = time.monotonic() + patience_s
        while any(one.is_alive() for one in self._abandoned) and time.monotonic() < deadline:
            await asyncio.sleep(0.01)

    def _serve_one(self) -> bool:
        work = self._queue.get()
        if work is None:
            self._queue.put(None)
            return False
        try:
            with work.lock:
                if work.is_interrupted:
                    raise Abandoned
                work.thread = threading.current_thread()
            try:
                work.value = work.context.run(work.function)
            except BaseException as error:
                work.error = error
            with work.lock:
                # An interrupted thread is not reused: `Abandoned` may still be raised in it.
                work.thread, work.is_thread_reused = None, not work.is_interrupted
        except Abandoned as error:
            work.thread, work.error = None, work.error or error
        try:
            self._finished.add(work)
        except Abandoned:
            self._finished.add(work)
        return work.is_thread_reused

    def _deliver(self, finished: list[_Work]) -> None:
        for work in finished:
            work.under_way.discard(work)
            self._idle_count += work.is_thread_reused
            if not work.done.done():
                work.done.set_result(None)

    def _interrupt(self, work: _Work) -> None:
        with work.lock:
            is_first, work.is_interrupted = not work.is_interrupted, True
            if work.thread is not None and is_first:
                self._abandoned = [one for one in (*self._abandoned, work.thread) if one.is_alive()]
                ident = ctypes.c_ulong(work.thread.ident or 0)
                ctypes.pythonapi.PyThreadState_SetAsyncExc(ident, ctypes.py_object(Abandoned))
