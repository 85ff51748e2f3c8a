"""A function's code under the rules of its run, as its context and its execution see it."""

import asyncio
from collections.abc import Awaitable, Callable, Collection, Iterable, Mapping, Sequence
from typing import Any, NamedTuple, Protocol

from ..gen.wire import PlannedUndo, PlanRequest
from .core.history import History, IsCodeChanged
from .core.replay import Replay
from .core.scheduler import Intent
from .core.step import Spec, Step
from .core.step_keys import key_of
from .core.undoing import End
from .loop import ReplayLoop
from .scope import Scope
from .step_future import StepFuture


class RaceResult(NamedTuple):
    """The key of the branch that has won a race, and its result."""

    winner: str
    value: Any


class Steps(Protocol):
    """What `ctx` needs."""

    loop: ReplayLoop
    is_durable: bool
    #: Only in a look-ahead of the older form.
    has_made_up_results: bool

    @property
    def replay(self) -> Replay[Any]: ...

    @property
    def is_replaying(self) -> bool: ...

    @property
    def stop_reason(self) -> str | None: ...

    def start_step(self, given: str, spec: Spec, scope: Scope | None = None) -> StepFuture[Any]: ...

    async def race(
        self, name: str, branches: Mapping[str, Any], keep: Collection[str]
    ) -> RaceResult: ...

    def continue_as_new(self, input: bytes) -> None: ...


class Body(NamedTuple):
    """A function with its input. `run` returns JSON, and `seed` is the same throughout a run."""

    run: Callable[[Steps], Awaitable[bytes]]
    seed: int
    renamed: Mapping[str, str]
    removed: Sequence[str]


class ProgramOptions(NamedTuple):
    """With `undo`, the run has ended, and only this step is undone."""

    #: The beginning of the idempotency keys of its steps.
    key_prefix: str
    is_code_changed: IsCodeChanged
    undo: str | None = None
    #: Replaces the code of steps, in tests. It gets the name in the code and in the history.
    intercept: Callable[[str, str, Spec], Spec] = lambda _given, _name, spec: spec

    def key_of(self, history: History, name: str) -> str:
        """The idempotency key of a step."""
        return key_of(self.key_prefix, history, name)


class Program(Protocol):
    """What an execution needs. Only the older form has late results."""

    #: See `StepRecord`.
    rules: str
    options: ProgramOptions
    loop: ReplayLoop
    #: It needs the server's plan.
    plan_request: PlanRequest | None = None

    @property
    def replay(self) -> Replay[Any]: ...

    @property
    def end(self) -> End | None:
        """How the job ends, once the function is over."""

    @property
    def departure(self) -> str | None:
        """Why the run must pause, unless the code still moves."""
        return None

    @property
    def is_ending(self) -> bool:
        """Whether the run only cleans up."""

    @property
    def has_caught(self) -> bool:
        """Steps have failed, and the code has received each failure and goes on."""
        return False

    def advance(self) -> bool:
        """Does the next thing. Returns False if only steps can go on."""

    def intent_of(self, step: Any) -> Intent: ...

    def planned(self, plan: Iterable[PlannedUndo]) -> None:
        return

    def keep_result(self, step: Step, attempt: asyncio.Task[tuple[Any, ...]]) -> None:
        """The attempt may have a result that no record gets."""
        return

    def late_attempts(self) -> Awaitable[object] | None:
        """What must end before the next compensation starts."""
        return None
