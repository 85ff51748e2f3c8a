"""One step of a running function, from its creation until its result is delivered."""

from __future__ import annotations

import asyncio
import math
from collections.abc import Callable, Coroutine, Generator, Mapping, Sequence
from contextvars import ContextVar, copy_context
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Generic, Literal, NamedTuple, TypeVar

from ..gen.wire import NewStepRecord, ReturnedSignal, StepRecord
from .history import Recorded
from .loop import OrderedFuture
from .results import UNTYPED, ResultType

if TYPE_CHECKING:
    from .replay import Replay

T = TypeVar("T")

WAITS = frozenset({"sleep", "signal", "approval"})
#: Steps that can have effects.
ACTIONS = frozenset({"step", "task", "workflow", "send", "ask"})
#: Steps that the function does not wait for.
POSTS = frozenset({"reply", "publish"})
OUTGOING = frozenset({"send", "ask", "join"})

#: Its run was stopped, its race or task has dropped it, or a later wait has taken its name.
Cancellation = Literal["stop", "race", "replaced"]


class Code(NamedTuple):
    """Work that runs in this worker. `retry` and `limits` are as on the wire."""

    run: Callable[..., Any]
    args: tuple[Any, ...] = ()
    max_attempts: int = 3
    retry: Mapping[str, Any] | None = None
    timeout_ms: int = 3_600_000
    limits: str | None = None


class Request(NamedTuple):
    """Work that the server does."""

    json: bytes
    fills_secrets: bool = False


class Value(NamedTuple):
    """An output that is known at once."""

    json: bytes | None
    returned: Sequence[ReturnedSignal] = ()


class UndoCode(NamedTuple):
    """A compensation that gets the result of its step, or its idempotency key."""

    code: Code
    is_by_key: bool


class UndoCall(NamedTuple):
    """A compensation that makes a JSON input of the result, and a call of that."""

    input: Callable[[Any], bytes]
    call: Callable[[bytes], Spec]


@dataclass(slots=True)
class Spec:
    """What the code says about a step. `StepRecord` explains the fields that they share."""

    kind: str
    work: Code | Request | Value
    result: ResultType = UNTYPED
    undo: UndoCode | UndoCall | None = None
    target: str = ""
    compensates: str = ""
    #: It repeats the step that it compensates, under that step's key.
    is_recovery: bool = False
    arrival: int | None = None
    due_ms: int | None = None
    #: How long a wait can take.
    for_ms: float = math.inf
    #: The result of a signal at its timeout, if it has one.
    fallback: tuple[Any, ...] = ()
    #: Makes what the function gets from the record and its output.
    wrap: Callable[[Recorded, Any], Any] | None = None


@dataclass
class Branch:
    """A branch of a race that was given as a coroutine."""

    steps: list[Step] = field(default_factory=list)
    is_lost: bool = False


class Scope(NamedTuple):
    """Where in a function code runs. Tasks inherit it."""

    is_cleanup: bool = False
    branches: tuple[Branch, ...] = ()


OUTERMOST = Scope()
CLEANUP = Scope(is_cleanup=True)
current_scope = ContextVar("batonq_scope", default=OUTERMOST)


class Step:
    """`given` is its name in the code, and `name` that in the history."""

    cancellation: Cancellation | None = None
    #: `undeclared`: created after a stop. `presumed`: a stop has found it reacting to a failure.
    cleanup: Literal["declared", "undeclared", "presumed"] | None = None
    #: It was open when its function raised. It runs to its end, and then raises `Cancelled`.
    may_finish = False
    #: `lost`: nothing can use its result. `maybe`: it has lost a race, and can still be awaited.
    loss: Literal["lost", "maybe"] | None = None
    #: How often the function has awaited it or read its result.
    observers = 0
    is_added = False
    #: asyncio has cancelled it, so it ends with `CancelledError`.
    is_abandoned = False
    #: It was added to the past of a stopped run, and does not run.
    is_passed_over = False
    #: `asyncio.wait` has returned without it.
    is_left_pending = False
    #: The function went on while it was open, and created no step when it ended.
    is_bypassed = False
    #: Of a signal: how many steps had been opened when its code first awaited something.
    opened_count = math.inf
    #: Of a signal: the wait before it, until it is known whether the function has read that one.
    previous: Step | None = None
    #: Of a wait that has lost a race: the one that continues it in a later race.
    successor: Step | None = None
    #: Of a signal: a race has put it back into the buffer.
    is_returned = False
    #: Fields that are sent with its first record.
    attached: Mapping[str, Any] = {}

    def __init__(self, replay: Replay, given: str, name: str, spec: Spec) -> None:
        self.given = given
        self.name = name
        self.spec = spec
        self.after: int = replay.after
        #: The step whose end has made the function create it.
        self.cause: str = replay.delivered.name if replay.delivered else "(start)"
        self.context = copy_context()
        self.future: StepFuture[Any] = StepFuture(replay, self)
        self._task = replay.loop.current_branch()

    @property
    def is_work(self) -> bool:
        """Whether a function that has returned waits for it."""
        return self.spec.kind not in WAITS or self.cleanup == "declared"

    @property
    def is_receive(self) -> bool:
        """A function that receives is likely to be asked again soon."""
        return self.spec.kind == "signal" and self.spec.wrap is not None

    @property
    def has_lost(self) -> bool:
        """Whether it has lost a race, or belongs to a task that has."""
        task = self._task
        while task and not task.has_lost:
            task = task.parent
        return self.loss is not None or task is not None

    def record(self, state: str, **fields: Any) -> NewStepRecord:
        """Its next record, with these fields of `StepRecord`."""
        spec = self.spec
        record = StepRecord(
            name=self.name,
            kind=spec.kind,
            state=state,
            after=self.after,
            target=spec.target,
            compensates=spec.compensates,
            is_undoable=spec.undo is not None,
            is_added=self.is_added or None,
            is_clean_up=self.cleanup is not None or None,
            arrival=spec.arrival,
            due_ms=spec.due_ms,
            **fields,
        )
        return NewStepRecord(record=record, **self.attached)


if TYPE_CHECKING:
    # `create_task` takes steps, and is declared to take only coroutines.
    class _TaskArgument(Coroutine[Any, Any, T]):
        def send(self, value: Any, /) -> Any: ...
        def throw(self, *error: Any) -> Any: ...

else:

    class _TaskArgument(Generic[T]):
        pass


class StepFuture(OrderedFuture[T], _TaskArgument[T]):
    """A step that has started. Use it like an `asyncio.Task`."""

    def __init__(self, replay: Replay, step: Step) -> None:
        super().__init__(replay.loop)
        self._replay = replay
        self._step = step

    def cancel(self, msg: Any = None) -> bool:
        """Cancels the step. As with a task, awaiting it raises only once it has ended."""
        if self.done() or not self._replay.abandon(self._step):
            return super().cancel(msg)
        return True

    def close(self) -> None:
        """Cancels the step; a `TaskGroup` calls it for what it refuses."""
        self.cancel()

    def get_name(self) -> str:
        """The name of the step in the history."""
        return self._step.name

    def set_name(self, _name: object) -> None:
        """Does nothing: a step keeps its name."""

    def result(self) -> T:
        self._step.observers += 1
        return super().result()

    def add_done_callback(self, fn: Callable[[Any], object], /, **options: Any) -> None:
        self._step.observers += 1
        super().add_done_callback(fn, **options)

    def remove_done_callback(self, fn: Callable[[Any], object], /) -> int:
        self._step.is_left_pending |= not self.done()
        return super().remove_done_callback(fn)

    def __await__(self) -> Generator[Any, None, T]:
        self._step.observers += 1
        return asyncio.Future.__await__(self)
