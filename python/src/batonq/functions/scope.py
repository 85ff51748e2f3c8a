"""Where in a function code runs: in `ctx.cleanup`, or in a branch of a race."""

import asyncio
import sys
from collections.abc import Callable, Iterable
from contextvars import ContextVar, copy_context
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from ..errors import Cancelled
from .loop import BranchTask, ReplayLoop


@dataclass
class Branch:
    """A branch of a race that was given as a coroutine."""

    steps: list[Any] = field(default_factory=list)
    is_lost: bool = False


class Scope(NamedTuple):
    """Where code runs. Tasks inherit it. `error` was being handled when the clean-up began."""

    is_cleanup: bool = False
    branches: tuple[Branch, ...] = ()
    error: BaseException | None = None


OUTERMOST = Scope()
CLEANUP = Scope(is_cleanup=True)
current_scope = ContextVar("batonq_scope", default=OUTERMOST)


def start_in(scope: Scope, loop: ReplayLoop, code: Any) -> BranchTask:
    """Makes a task of a coroutine, or of a function that returns something to await."""

    async def run() -> Any:
        return await code()

    context = copy_context()
    context.run(current_scope.set, scope)
    task: BranchTask = context.run(loop.create_task, run() if callable(code) else code)
    return task


def start_branch(loop: ReplayLoop, code: Any) -> tuple[BranchTask, Branch]:
    """Starts a branch of a race."""
    branch, outer = Branch(), current_scope.get()
    return start_in(outer._replace(branches=(*outer.branches, branch)), loop, code), branch


def error_in_flight(loop: ReplayLoop) -> BaseException | None:
    """The error that the calling code handles, in `except`, `finally` or `__aexit__`."""
    error = sys.exc_info()[1]
    return None if error is loop.outer_error else error


async def clean_up(loop: ReplayLoop, code: Any, stop_reason: Callable[[], str | None]) -> Any:
    """Runs code to its end. A stop or a cancellation that comes meanwhile is raised afterwards."""
    if asyncio.isfuture(code):
        raise loop.misuse(
            "ctx.cleanup got a step or task that has already started. "
            'Pass a function: ctx.cleanup(lambda: ctx.step("name", code)).'
        )
    raise_if_stopped = watch_for_stop(stop_reason)
    task = start_in(Scope(is_cleanup=True, error=error_in_flight(loop)), loop, code)
    cancellation = await outlast([task])
    result = task.result()
    if cancellation:
        raise cancellation
    raise_if_stopped()
    return result


def watch_for_stop(stop_reason: Callable[[], str | None]) -> Callable[[], None]:
    """Returns a function that raises a stop which has come since this call."""
    is_exempt = stop_reason() or current_scope.get().is_cleanup

    def raise_if_stopped() -> None:
        if (reason := stop_reason()) and not is_exempt:
            raise Cancelled(reason)

    return raise_if_stopped


class _Outlasting(asyncio.Future[None]):
    """A future that notes a cancellation without waking its task.

    If the task woke up and waited again, anyio would cancel it again, without end.
    """

    cancellation: asyncio.CancelledError | None = None

    def cancel(self, msg: Any = None) -> bool:
        self.cancellation = asyncio.CancelledError(*([] if msg is None else [msg]))
        return True

    def wake(self, _: object) -> None:
        self.set_result(None)


async def outlast(futures: Iterable[asyncio.Future[Any]]) -> asyncio.CancelledError | None:
    """Waits for all, and returns the cancellation that the current task has got meanwhile."""
    cancellation = None
    for future in list(futures):
        if not future.done():
            waiter = _Outlasting()
            future.add_done_callback(waiter.wake)
            await waiter
            cancellation = waiter.cancellation or cancellation
    return cancellation
