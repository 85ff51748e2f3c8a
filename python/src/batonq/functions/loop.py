"""The event loop of one replay. It has no clock, threads or I/O, so only records move it.

It runs inside a callback of the worker's loop until no coroutine is runnable.
"""

from __future__ import annotations

import asyncio
import sys
from collections import deque
from collections.abc import AsyncGenerator, Callable, Generator
from contextvars import Context
from types import FrameType
from typing import Any, NoReturn

from .combinators import is_cancel_poll, is_of_as_completed, outer_of
from .failures import SHARED_ADVICE, StepFailed, is_stop

#: The most callbacks between two records. It ends a busy loop over `asyncio.sleep(0)`, which would
#: block the worker.
_CALLBACKS_MAX = 500_000
#: How often a dropped coroutine is cancelled: once for each `finally` that awaits.
_CANCELS_MAX = 100
#: Dropped tasks that swallow every cancellation. They are kept, because garbage collection would
#: run their code again.
_unstoppable: list[asyncio.Task[Any]] = []


class _Watched[T](asyncio.Future[T]):
    """Has the same hash in each replay, so the sets of `asyncio.wait` keep their order."""

    _hash: int
    #: The code has read its outcome, or has dismissed it by `cancel`.
    _is_read = False
    #: The code need not read it: `asyncio.wait` has returned without it, or `as_completed` has it.
    _is_optional = False

    def __hash__(self) -> int:
        return self._hash

    def result(self) -> T:
        self._is_read = self.done()
        return super().result()

    def exception(self) -> BaseException | None:
        self._is_read = self.done()
        return super().exception()

    def cancel(self, msg: Any = None) -> bool:
        self._is_read = self.done()
        return super().cancel(msg)

    def add_done_callback(self, fn: Callable[[Any], object], /, **options: Any) -> None:
        self._is_optional = is_of_as_completed(fn)
        super().add_done_callback(fn, **options)

    def remove_done_callback(self, fn: Callable[[Any], object], /) -> int:
        self._is_optional |= not self.done()
        return super().remove_done_callback(fn)

    def __await__(self) -> Generator[Any, None, T]:
        self._is_read = self.done()
        return super().__await__()


class OrderedFuture[T](_Watched[T]):
    """A future of a function."""

    def __init__(self, loop: ReplayLoop) -> None:
        self._hash = loop.next_hash()
        super().__init__(loop=loop)


class BranchTask(_Watched[Any], asyncio.Task[Any]):
    """A task of a function."""

    def __init__(self, coroutine: Any, loop: ReplayLoop, **options: Any) -> None:
        self._hash = loop.next_hash()
        self.parent = loop.current_branch()
        asyncio.Task.__init__(self, coroutine, loop=loop, **options)


class ReplayLoop(asyncio.AbstractEventLoop):
    """`misuse` fails the function and returns its error. `seed` gives each run its own hashes."""

    def __init__(self, seed: int, misuse: Callable[[str], Exception]) -> None:
        #: Held strongly, as are generators: the garbage collector must not decide when code runs.
        self.tasks: dict[BranchTask, None] = {}
        self.failed: list[tuple[_Watched[Any], BaseException]] = []
        #: The errors of the tasks that have failed during the current call of `run`.
        self.recent_errors: list[BaseException] = []
        #: The exception that the caller of `run` is handling. It is not an error of the function.
        self.outer_error: BaseException | None = None
        self.is_dropped = False
        #: The function shares an asyncio object with other runs or steps, so its replays can
        #: differ.
        self.is_sharing = False
        self._generators: list[AsyncGenerator[Any, Any]] = []
        self._ready: deque[tuple[asyncio.Handle, object]] = deque()
        #: Futures of `gather` and `shield` that may have an unread error.
        self._outers: dict[asyncio.Future[Any], None] = {}
        self._hash = seed << 24
        self.misuse = misuse

    def run(self, action: Callable[..., object], *args: object) -> None:
        """Calls `action` in this loop, and then all callbacks that follow from it."""
        outer = asyncio._get_running_loop()
        task = asyncio.current_task(outer) if outer else None
        # Copy the hooks into a plain tuple: the garbage collector does not track the original
        # object, and a traceback can keep this frame alive.
        hooks = tuple(sys.get_asyncgen_hooks())
        self.outer_error, self.recent_errors = sys.exc_info()[1], []
        # A thread has one current task for all its loops.
        if outer and task:
            asyncio._leave_task(outer, task)
        asyncio._set_running_loop(self)
        sys.set_asyncgen_hooks(self._generators.append, _ignore)
        try:
            action(*args)
            self._run_ready()
            self._outers = {one: None for one in self._outers if one._log_traceback}
        finally:
            sys.set_asyncgen_hooks(*hooks)
            asyncio._set_running_loop(outer)
            if outer and task:
                asyncio._enter_task(outer, task)

    def _run_ready(self) -> None:
        poll_count = 0
        for _ in range(_CALLBACKS_MAX):
            # Stop if only anyio's cancellation polls are left. They would spin, because the
            # cancelled steps end only with a later record.
            if len(self._ready) <= poll_count and all(is_cancel_poll(c) for _, c in self._ready):
                return
            handle, callback = self._ready.popleft()
            poll_count = poll_count + 1 if is_cancel_poll(callback) else 0
            if outer := outer_of(callback):
                self._outers[outer] = None
            try:
                if not handle.cancelled():
                    handle._run()
            except SystemExit:
                # The task keeps the `SystemExit` as its error. It must fail the run, not end the
                # worker.
                continue
        self.misuse("The function waits in a busy loop. Await a step, a task or an asyncio.Event.")
        self.cancel_tasks()

    def cancel_tasks(self) -> None:
        """Cancels all unfinished tasks."""
        for task in self.tasks:
            task.cancel()

    def drop(self) -> None:
        """Discards the replay: cancels all its coroutines, whose new steps are then ignored."""
        self.is_dropped = True
        for _ in range(_CANCELS_MAX):
            if self.tasks:
                self.run(self.cancel_tasks)
            elif self._generators:
                self.run(self._close_generators)
            else:
                break
        _unstoppable.extend(self.tasks)

    def _close_generators(self) -> None:
        while self._generators:
            self.create_task(self._generators.pop().aclose())

    def next_hash(self) -> int:
        """Numbers futures and tasks in the order of their creation, which each replay repeats."""
        self._hash += 1
        return self._hash

    def current_branch(self) -> BranchTask | None:
        """The task that runs now."""
        task = asyncio.current_task(self)
        return task if isinstance(task, BranchTask) else None

    def create_task(self, coro: Any, **options: Any) -> Any:
        # Return a step itself. It has already started, and a task around it could be cancelled
        # before it awaits the step, which would leave the step running.
        if isinstance(coro, OrderedFuture):
            return coro
        if caller := _unordered_caller(sys._getframe(1)):
            self.misuse(
                f"asyncio.{caller} starts coroutines in a random order, which cannot be replayed. "
                "Pass it steps, or tasks from asyncio.create_task."
            )
        task = BranchTask(coro, self, **{k: v for k, v in options.items() if v is not None})
        self.tasks[task] = None
        task.add_done_callback(self._forget)
        if caller:
            task.cancel()
        return task

    def _forget(self, task: BranchTask) -> None:
        del self.tasks[task]
        if not task.cancelled() and (error := asyncio.Task.exception(task)) is not None:
            self.failed.append((task, error))
            self.recent_errors.append(error)

    def unread_error(self, *, spares_optional: bool = False) -> BaseException | None:
        """The first error of a step or task that the function has not looked at."""
        self.failed = [(one, e) for one, e in self.failed if not one._is_read and not is_stop(e)]
        for future, error in self.failed:
            if not (spares_optional and future._is_optional and isinstance(error, StepFailed)):
                return error
        return None

    def forgotten_errors(self) -> list[BaseException]:
        """The errors of each `gather` and `shield` that nothing has awaited."""
        return [one._exception for one in self._outers if one._exception]

    def require_own_code(self, name: str) -> None:
        """Refuses a use of `ctx` by the code of a step."""
        if asyncio._get_running_loop() is not self:
            raise self.misuse(f"The code of a step uses ctx for {name}. Use it outside of steps.")

    def create_future(self) -> asyncio.Future[Any]:
        return OrderedFuture(self)

    def call_soon(  # type: ignore[override]
        self, callback: Callable[..., object], *args: Any, context: Context | None = None
    ) -> asyncio.Handle:
        if asyncio._get_running_loop() is not self:
            self.refuse_sharing()
        handle = asyncio.Handle(callback, args, self, context)
        self._ready.append((handle, callback))
        return handle

    call_soon_threadsafe = call_soon  # type: ignore[assignment]

    def call_exception_handler(self, context: dict[str, Any]) -> None:
        # Only errors of callbacks count. Other reports come from the garbage collector at arbitrary
        # times, and `failed` already has those errors.
        if "handle" in context:
            self.misuse(f"A callback of the function has raised {context.get('exception')!r}.")

    default_exception_handler = call_exception_handler

    def get_debug(self) -> bool:
        return False

    def set_debug(self, enabled: bool) -> None:
        pass

    def get_task_factory(self) -> None:
        return None

    def get_exception_handler(self) -> None:
        return None

    def is_running(self) -> bool:
        return True

    def is_closed(self) -> bool:
        return False

    def _refuse_clock(self, *_args: Any, **_options: Any) -> NoReturn:
        raise self.misuse(
            "asyncio.sleep and the timeouts of asyncio are not durable. Use ctx.sleep, the option "
            'timeout of a step, or ctx.race("name", {"done": ..., "late": ctx.sleep(...)}).'
        )

    def _refuse_io(self, *_args: Any, **_options: Any) -> NoReturn:
        raise self.misuse(
            "A durable function cannot use I/O or threads outside of its steps. "
            'Move that code into one: await ctx.step("name", code).'
        )

    def refuse_sharing(self) -> None:
        """Fails the function, because it uses an asyncio object that other code shares."""
        self.is_sharing = True
        self.misuse(SHARED_ADVICE)

    def refuse_client(self) -> NoReturn:
        """Fails the function for a call of a blocking client, whose I/O bypasses this loop."""
        raise self.misuse(
            "Each replay would repeat a call of a client, such as enqueue(). "
            'Use await ctx.call("name", task.prepare(...)), or move it into a step.'
        )

    time = call_later = call_at = _refuse_clock  # type: ignore[assignment]
    run_in_executor = add_reader = add_writer = _refuse_io  # type: ignore[assignment]
    getaddrinfo = getnameinfo = connect_read_pipe = connect_write_pipe = _refuse_io
    create_connection = create_unix_connection = create_datagram_endpoint = _refuse_io
    create_server = create_unix_server = subprocess_exec = subprocess_shell = _refuse_io
    sock_connect = sock_accept = sock_recv = sock_recv_into = sock_sendall = _refuse_io


def _refusing(name: str) -> Callable[..., NoReturn]:
    def refuse(loop: ReplayLoop, *_args: Any, **_options: Any) -> NoReturn:
        raise loop.misuse(
            f"A durable function cannot use loop.{name} outside of its steps, because only its "
            'history drives its loop. Move that code into one: await ctx.step("name", code).'
        )

    return refuse


# The base class raises a bare `NotImplementedError`, and gains methods with new versions of Python.
for _name in vars(asyncio.AbstractEventLoop).keys() - vars(ReplayLoop).keys():
    if not _name.startswith("_"):
        setattr(ReplayLoop, _name, _refusing(_name))


def _ignore(_generator: object) -> None:
    pass


def _unordered_caller(frame: FrameType | None) -> str | None:
    """Finds the two functions of asyncio that put coroutines into a set before they start them."""
    while frame and frame.f_globals is vars(asyncio.tasks):
        if frame.f_code.co_name in ("as_completed", "wait"):
            return frame.f_code.co_name
        frame = frame.f_back
    return None
