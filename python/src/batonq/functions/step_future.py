"""A step with the future that the function's code gets. That future tells how the code uses it."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Coroutine, Generator
from typing import TYPE_CHECKING, Any, Literal

from ..typed.misreading import Misread
from .core.history import Recorded
from .core.replay import Replay
from .core.step import Spec, Step
from .failures import StepFailed
from .loop import OrderedFuture, ReplayLoop

#: `release`: a callback is removed, as when `asyncio.wait` returns. `resume`: an `await` is over.
Use = Literal["await", "callback", "release", "result", "resume"]

LOST_ADVICE = 'To use a branch afterwards, pass keep=["its key"] to ctx.race.'


class FutureStep(Step):
    """A step with a future. The subclass `DurableStep` acts on how the code uses that future."""

    #: asyncio has cancelled it, so it ends with `CancelledError`.
    is_abandoned = False

    def __init__(
        self, given: str, name: str, spec: Spec, replay: Replay[Any], loop: ReplayLoop
    ) -> None:
        super().__init__(given, name, spec, replay.after, replay.turn)
        self.future: StepFuture[Any] = StepFuture(loop, self)
        self._loop = loop

    def used(self, how: Use, callback: object = None) -> None:
        """The code has used the future."""
        raise NotImplementedError

    def abandon(self) -> bool:
        """Cancels the step for asyncio. Returns False if no record will end it."""
        raise NotImplementedError

    def fail(self, error: StepFailed) -> None:
        """Gives the code an error, which it must read."""
        self.future.set_exception(error)
        self._loop.failed.append((self.future, error))

    def resolve(self, recorded: Recorded) -> str | None:
        """Gives the code the result. Returns why the run must pause, if that has another type."""
        spec, value = self.spec, None
        try:
            if recorded.state == "succeeded":
                value = spec.result.of_record(recorded.last, spec.kind)
        except Exception as error:
            # A worker of 0.5 accepts a signal that is `Misread`, so the run may have acted on it.
            # To fail the wait in a replay would send that run down another path.
            if spec.kind != "signal" or isinstance(error, Misread):
                # The work is done, so the function must not take this for its failure.
                return f"The recorded result of {self.name} does not fit its type: {error}"
            self.fail(StepFailed(self.name, "invalid_result", str(error)))
        else:
            self.future.set_result(spec.wrap(recorded, value) if spec.wrap else value)
        return None


if TYPE_CHECKING:
    # `create_task` takes steps, and is declared to take only coroutines.
    class _TaskArgument[T](Coroutine[Any, Any, T]):
        def send(self, value: Any, /) -> Any: ...
        def throw(self, *error: Any) -> Any: ...

else:

    class _TaskArgument[T]:
        pass


class StepFuture[T](OrderedFuture[T], _TaskArgument[T]):
    """A step that has started. Use it like an `asyncio.Task`."""

    def __init__(self, loop: ReplayLoop, step: FutureStep) -> None:
        super().__init__(loop)
        self._step = step
        #: The message of the cancellation, by which anyio recognizes its own cancellations.
        self._reason: Any = None

    def cancel(self, msg: Any = None) -> bool:
        """Cancels the step. As with a task, awaiting it raises only once it has ended."""
        self._reason = self._reason or msg
        if self.done() or not self._step.abandon():
            return super().cancel(self._reason)
        return True

    def close(self) -> None:
        """Cancels the step. A `TaskGroup` calls this when it refuses a new task."""
        self.cancel()

    def get_name(self) -> str:
        """The name of the step in the history."""
        return self._step.name

    def set_name(self, _name: object) -> None:
        """Does nothing: a step keeps its name."""

    def result(self) -> T:
        self._step.used("result")
        return super().result()

    def add_done_callback(self, fn: Callable[[Any], object], /, **options: Any) -> None:
        self._step.used("callback", fn)
        super().add_done_callback(fn, **options)

    def remove_done_callback(self, fn: Callable[[Any], object], /) -> int:
        self._step.used("release", fn)
        return super().remove_done_callback(fn)

    def __await__(self) -> Generator[Any, None, T]:
        self._step.used("await")
        try:
            return (yield from super().__await__())
        finally:
            if self.done():
                self._step.used("resume")


def step_of(future: object) -> Any:
    """The step behind a future, if it has one."""
    return future._step if isinstance(future, StepFuture) else None


def first_of(
    loop: ReplayLoop, replay: Replay[Any], futures: dict[str, asyncio.Future[Any]]
) -> asyncio.Future[str]:
    """The key of the first future that settles. The failures of all count as handled."""
    first = loop.create_future()
    keys = {future: key for key, future in reversed(futures.items())}

    def settle(future: asyncio.Future[Any]) -> None:
        if not future.cancelled():
            future.exception()
        if not first.done():
            first.set_result(keys[future])

    def end_of(future: asyncio.Future[Any]) -> float:
        step = step_of(future) if future.done() else None
        return (step and replay.history.of(step.name).number) or float("inf")

    # Of steps that have ended before the race, the earliest wins.
    for future in sorted(futures.values(), key=end_of):
        future.add_done_callback(settle)
    return first
