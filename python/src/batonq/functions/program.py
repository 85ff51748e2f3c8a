"""A function's code, as its context and its execution see it."""

from collections.abc import Awaitable, Callable, Collection, Mapping, Sequence
from typing import Any, NamedTuple, Protocol

from .core.history import History, IsCodeChanged
from .core.replay import Replay
from .core.step import Spec
from .core.step_keys import key_of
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
