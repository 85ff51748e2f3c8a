"""One step of a running function, from its creation until its result is delivered.

`Spec` is what the code has declared about it, and `TRANSITIONS` has its states in this worker. Such
a state exists only in memory, and is not the `state` of the step's records.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Mapping, Sequence
from contextvars import copy_context
from dataclasses import dataclass
from typing import Any, Literal, NamedTuple

from ...gen.wire import NewStepRecord, StepRecord
from ..results import UNTYPED, ResultType
from .history import Recorded

State = Literal["ready", "queued", "recording", "waiting", "running", "ended", "settled"]
Event = Literal[
    "queue", "record", "run", "wait", "send", "resume", "abandon", "end", "deliver", "drop"
]

#: The state that each event leads to. Any other event is a bug in Baton.
TRANSITIONS: Mapping[State, Mapping[Event, State]] = {
    # The scheduler has yet to start or cancel the step.
    "ready": {
        "queue": "queued",
        "record": "recording",
        "run": "running",
        "wait": "waiting",
        "resume": "ready",
        "end": "ended",
        "drop": "settled",
    },
    # The step's request waits in the worker, until the run has fewer waits than the server allows.
    "queued": {
        "record": "recording",
        "wait": "waiting",
        "resume": "queued",
        "end": "ended",
        "drop": "settled",
    },
    # The step's next record waits for a checkpoint. Its earlier records can arrive meanwhile, and
    # must not make it start again.
    "recording": {
        "send": "waiting",
        "wait": "recording",
        "resume": "recording",
        "end": "ended",
        "drop": "settled",
    },
    # The step's next record comes from the server: the answer to a checkpoint, or the end of a call
    # or wait.
    "waiting": {
        "record": "recording",
        "wait": "waiting",
        "resume": "ready",
        "end": "ended",
        "drop": "settled",
    },
    # The step's code runs in this worker. A `running` record of this attempt can arrive meanwhile,
    # and changes nothing.
    "running": {
        "queue": "queued",
        "record": "recording",
        "abandon": "ready",
        "resume": "running",
        "end": "ended",
        "drop": "settled",
    },
    # The step's final record waits for its delivery. It may have arrived while another record of
    # the step is still to be sent.
    "ended": {"send": "ended", "deliver": "settled", "drop": "settled"},
    # The code has the step's outcome. After `drop`, that outcome is a cancellation without a
    # record.
    "settled": {"send": "settled"},
}

WAITS = frozenset({"sleep", "signal", "approval"})
#: Steps that can have effects.
ACTIONS = frozenset({"step", "task", "workflow", "send", "ask"})
#: Steps that the function does not wait for.
POSTS = frozenset({"reply", "publish"})
OUTGOING = frozenset({"send", "ask", "join"})
#: Steps that only record a value. Their order does not matter, so concurrent ones can share a name.
UNORDERED = POSTS | {"now", "random", "uuid"}


class Code(NamedTuple):
    """Work that runs in this worker. `retry` and `limits` are as on the wire."""

    run: Callable[..., Any]
    args: tuple[Any, ...] = ()
    max_attempts: int = 10
    retry: Mapping[str, Any] | None = None
    timeout_ms: int = 3_600_000
    limits: str | None = None
    fatal: Sequence[Any] = ()
    #: It takes no time, so it fits before any deadline.
    is_instant: bool = False
    #: For code whose timeout users cannot set: how long a worker's deadline must still be away.
    needed_ms: int | None = None


class Request(NamedTuple):
    """Work that the server does, or a value that it only records."""

    json: bytes
    fills_secrets: bool = False


class Value(NamedTuple):
    """An output that the worker already has, such as a random number. No code has to run."""

    json: bytes | None


class UndoCode(NamedTuple):
    """A compensation that gets the result of its step, or its idempotency key."""

    code: Code
    is_by_key: bool


class UndoCall(NamedTuple):
    """A compensation by a call. `input` maps the step's result to JSON, which `call` sends."""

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
    is_idempotent: bool | None = None
    compensates: str = ""
    #: The step is a recovery: it repeats the step in `compensates` under that step's key, to get
    #: its result.
    is_recovery: bool = False
    #: The step is a compensation by key of a step without a result. That step stays in doubt unless
    #: the result of this one says that the key is settled.
    must_settle: bool = False
    arrival: int | None = None
    losers: Sequence[str] = ()
    due_ms: int | None = None
    #: How long a wait can take.
    for_ms: float = math.inf
    #: The result of a signal at its timeout, if it has one.
    fallback: tuple[Any, ...] = ()
    #: Makes what the function gets from the record and its output.
    wrap: Callable[[Recorded, Any], Any] | None = None

    @property
    def is_undone_by_key(self) -> bool:
        """Whether its compensation needs no result."""
        return isinstance(self.undo, UndoCode) and self.undo.is_by_key


class Step:
    """One step in one replay.

    `given` is its name in the code, and `name` is its name in the history, such as `poll~2`.
    `after` is the number of the record that was delivered last when the code created the step, and
    `turn` is that replay tick.
    """

    state: State = "ready"
    #: Why the function no longer wants the step: a `stop`, a `raise` elsewhere, or a lost `race`.
    cancellation: str | None = None
    #: The step is part of a clean-up, so a stop does not cancel it.
    is_cleanup = False
    #: The step whose end has made the function create it.
    cause = "(start)"
    #: Fields of `NewStepRecord` that are sent with its records.
    attached: Mapping[str, Any] = {}

    def __init__(self, given: str, name: str, spec: Spec, after: int, turn: int) -> None:
        self.given = given
        self.name = name
        self.spec = spec
        self.after = after
        self.turn = turn
        #: The context variables with which the step's code and its compensation run.
        self.context = copy_context()

    @property
    def is_work(self) -> bool:
        """Whether a function that has returned waits for it."""
        return self.spec.kind not in WAITS or self.is_cleanup

    @property
    def is_receive(self) -> bool:
        """Whether the step is a `ctx.receive`.

        Another message is then likely to come soon, so the server may delay its answer for it.
        """
        return self.spec.kind == "signal" and self.spec.wrap is not None

    def move(self, event: Event) -> None:
        """Follows `TRANSITIONS`."""
        if event not in TRANSITIONS[self.state]:
            raise AssertionError(
                f"Step {self.name} is {self.state}, and cannot {event}. This is a bug in Baton."
            )
        self.state = TRANSITIONS[self.state][event]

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
            is_undone_by_key=spec.must_settle or spec.is_undone_by_key or None,
            is_idempotent=spec.is_idempotent,
            is_clean_up=self.is_cleanup or None,
            arrival=spec.arrival,
            losers=spec.losers or None,
            due_ms=spec.due_ms,
            **fields,
        )
        return NewStepRecord(record=record, **self.attached)
