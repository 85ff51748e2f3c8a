"""What a durable function gets as `ctx`. Each method checks its arguments and creates a step."""

from __future__ import annotations

import logging
import math
import random
import re
import time
from collections.abc import Awaitable, Callable, Collection, Coroutine, Mapping
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from functools import cached_property
from inspect import isawaitable, iscoroutinefunction
from typing import (
    Any,
    Literal,
    NamedTuple,
    NoReturn,
    Unpack,
    overload,
)
from uuid import UUID, uuid4

from ..client.submissions import Key
from ..client.views import SentMessage
from ..definitions import Call
from ..duration import Duration
from ..errors import milliseconds, refuse, shown
from ..gen.options import CallOptions
from ..json_text import to_json
from ..options import read_options
from ..signature import Signature
from ..tasks import Task
from ..typed.messages import nested, require_unambiguous, with_classes
from ..warn_once import warn_once
from . import specs
from .core.history import Recorded
from .core.step import Request, Spec, Value
from .program import RaceResult, Steps
from .results import ResultType, result_type, result_type_of
from .scope import CLEANUP, clean_up
from .specs import ApprovalOptions, Compensation, StepOptions, UndoByKey, WorkflowName, checked_name
from .step_future import StepFuture
from .workflow import RunCall, Workflow

_FAIL: Any = object()
_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)


class RunInfo(NamedTuple):
    """`generation` counts from 1, and grows with `continue_as_new` and restarts."""

    id: str
    generation: int


class Approval(NamedTuple):
    """Who has approved."""

    by: str
    comment: str


@dataclass(frozen=True)
class ReceivedMessage[R = Any]:
    """A message or signal."""

    payload: R
    _post: Callable[[object], Awaitable[None]] = field(repr=False)

    def reply(self, value: object = None) -> Awaitable[None]:
        """Replies to the sender. Only the first reply counts; it commits before any later step."""
        return self._post(value)


class WorkflowContext:
    """The `ctx` of a function. A step starts when it is created, and is recorded by its name.

    A name that is used again is numbered: `charge`, `charge~2`. Steps that run at the same time
    need different names. A step raises `StepFailed`, or `Cancelled` if its run is stopped.
    `returns` is the type that a result is rebuilt as, where no annotation gives one.
    """

    def __init__(
        self,
        steps: Steps,
        run: RunInfo,
        signature: Signature,
        write_log: Callable[[logging.LogRecord], None],
    ) -> None:
        self.run = run
        self._steps = steps
        self._replay = steps.replay
        self._signature = signature
        self._write_log = write_log

    @cached_property
    def log(self) -> logging.Logger:
        """Writes to the run's log, except during replay."""
        log = logging.Logger("batonq.function")
        log.handle = self._write_log  # type: ignore[assignment]
        return log

    @property
    def is_replaying(self) -> bool:
        """Whether the function has been here before. For telemetry: no step may depend on it."""
        return self._steps.is_replaying

    @overload
    def step[*Args, R = Any](
        self,
        name: str,
        code: Callable[[Unpack[Args]], Awaitable[R]],
        /,
        *args: Unpack[Args],
        returns: Any = None,
        compensate: Compensation[R] | None = None,
        **options: Unpack[StepOptions],
    ) -> StepFuture[R]: ...
    @overload
    def step[*Args, R = Any](
        self,
        name: str,
        code: Callable[[Unpack[Args]], R],
        /,
        *args: Unpack[Args],
        returns: Any = None,
        compensate: Compensation[R] | None = None,
        **options: Unpack[StepOptions],
    ) -> StepFuture[R]: ...
    def step[*Args](
        self,
        name: str,
        code: Any,
        /,
        *args: Unpack[Args],
        returns: Any = None,
        compensate: Any = None,
        **options: Unpack[StepOptions],
    ) -> StepFuture[Any]:
        """Runs `code(*args)` as a step in this worker. A plain `def` runs in a thread.

        The code has `current_step()`, and cannot use `ctx`.
        """
        work = specs.code_of(code, args, options)
        result = result_type_of(code) if returns is None else result_type(returns)
        undo = None if compensate is None else specs.undo_of(compensate, work)
        idempotent = options.get("idempotent")
        if undo is not None and idempotent is None:
            _warn_of_unused_attempts(code, options.get("max_attempts", 1))
        return self._act(name, Spec("step", work, result, undo), idempotent)

    def transaction[*Args, R = Any](
        self,
        name: str,
        begin: Callable[[], Any],
        code: Callable[[Any, Unpack[Args]], Coroutine[Any, Any, R] | R],
        /,
        *args: Unpack[Args],
        returns: Any = None,
        compensate: Callable[[Any, R], object] | None = None,
        **options: Unpack[StepOptions],
    ) -> StepFuture[R]:
        """A step whose writes commit with its result in your PostgreSQL, so they happen once.

        It runs `code(tx, *args)` in `with begin() as tx`, and likewise `compensate(tx, result)`.
        """
        from .transaction import Database

        if not all(map(callable, (begin, code, compensate or code))):
            refuse(f"transaction {name} needs functions, such as engine.begin and its code")
        result = result_type_of(code) if returns is None else result_type(returns)
        database = Database(begin, result, is_async=iscoroutinefunction(code))
        work = specs.code_of(database.as_code(database.run, code), args, options)
        # The result table shows whether an attempt has committed, so it is retried without
        # `idempotent`.
        spec = Spec("step", work, result, is_idempotent=options.get("idempotent"))
        if compensate:
            undo = database.as_code(database.undo, compensate, {"settled": True})
            spec.undo = specs.undo_of(UndoByKey(undo), work)
        return self._create(name, spec)

    def call[R = Any](
        self,
        name: str,
        target: Call[R] | RunCall[R] | Task[..., R] | Workflow[..., R] | WorkflowName | str,
        input: object = None,
        *,
        returns: type[R] | None = None,
        compensate: Compensation[R] | None = None,
        idempotent: bool | None = None,
        fill_secrets: bool = False,
        key_on_failure: Literal["release", "keep"] | None = None,
        **options: Unpack[CallOptions],
    ) -> StepFuture[R]:
        """Runs a task as a job, or a workflow as a child run: `ctx.call("x", ship.prepare(7))`.

        A target that is not prepared takes its JSON `input`. A string is the name of a task.
        If the call fails and blocks an ordered key, `key_on_failure="release"` frees the key once
        the function has caught the failure, and `"keep"` holds it until the run succeeds.
        """
        called: object = target
        if isinstance(target, Call | RunCall):
            if input is not None:
                refuse(f"the prepared call {name} has its input, got {shown(input)} too")
            called, input = target.task if isinstance(target, Call) else target.workflow, target
        text = specs.input_of(called, input)
        spec = specs.call_of(
            called,
            text,
            options,
            fills_secrets=fill_secrets,
            is_read=True,
            idempotent=idempotent,
            key_on_failure=key_on_failure,
        )
        spec.result = specs.result_of_target(called) if returns is None else result_type(returns)
        spec.undo = None if compensate is None else specs.undo_of_call(compensate, called, options)
        return self._act(name, spec, specs.declared_for(called, idempotent))

    def sleep(self, name: str, until: Duration | datetime) -> StepFuture[None]:
        """Waits without a worker, for a duration or until an instant with a time zone."""
        wait: dict[str, Any]
        if isinstance(until, datetime):
            if until.utcoffset() is None:
                refuse(f"sleep {name} needs a datetime with a time zone, got {until}")
            text = until.astimezone(UTC).isoformat(timespec="milliseconds")
            wait, for_ms = {"until": f"{text[:-6]}Z"}, (until.timestamp() - time.time()) * 1000
        else:
            # The time left until a deadline can be negative.
            seconds = until.total_seconds() if isinstance(until, timedelta) else until
            is_past = isinstance(seconds, int | float) and seconds < 0
            for_ms = 0 if is_past else milliseconds(f"sleep {name}", until)
            wait = {"forMs": for_ms}
        return self._create(name, Spec("sleep", self._request(wait=wait), for_ms=for_ms))

    def wait_for[R = Any, Fallback = NoReturn](
        self,
        signal: str,
        *,
        returns: type[R] | None = None,
        timeout: Duration | None = None,
        on_timeout: Fallback = _FAIL,
    ) -> StepFuture[R | Fallback]:
        """The payload of the next signal of this name, also of one that was sent earlier.

        At its timeout it gives the value `on_timeout`, or fails with `signal_timed_out`.
        """
        return self._listen(signal, returns, timeout, on_timeout, None)

    def receive[R = Any, Fallback = NoReturn](
        self,
        name: str,
        *,
        returns: type[R] | None = None,
        timeout: Duration | None = None,
        on_timeout: Fallback = _FAIL,
    ) -> StepFuture[ReceivedMessage[R] | Fallback]:
        """Like `wait_for`, but gives a `ReceivedMessage`, which can reply to the sender."""

        def message_of(wait: Recorded, payload: Any) -> ReceivedMessage[Any]:
            # A reply is named after its wait, because the code can reply to messages in any order.
            reply = re.sub(r"~(?=\d+$)", "#", wait.name.replace("signal:", "reply:", 1))
            return ReceivedMessage(
                payload,
                lambda value: self._post(
                    reply,
                    Spec(
                        "reply", self._value("payload", with_classes(value)), arrival=wait.arrival
                    ),
                ),
            )

        return self._listen(name, returns, timeout, on_timeout, message_of)

    def publish(self, name: str, value: object) -> Awaitable[None]:
        """Sets a value that clients read; None deletes it. It commits before any later step."""
        history = self._steps.replay.history
        # Release 0.5 has published values that are refused here. Its runs must get past them.
        is_earlier_run = history.has_older_past or (history.rules and not history.fails_unhandled)
        place = "unchecked state" if is_earlier_run else "state"
        work = Request(b"") if value is None else self._value(f"{place} {name}", value)
        return self._post(f"publish:{checked_name(name)}", Spec("publish", work, target=name))

    def send(
        self,
        name: str,
        to: Key | str,
        message: str,
        payload: object = None,
        *,
        id: str | None = None,
    ) -> StepFuture[SentMessage]:
        """Gives a message to another run, exactly once."""
        request = self._addressed(to, None, name=message, payload=with_classes(payload), id=id)
        spec = Spec("send", request)
        spec.wrap = lambda _, sent: sent and SentMessage(sent["runId"], bool(sent.get("isStarted")))
        return self._create(name, spec)

    def ask[R = Any](
        self,
        name: str,
        to: Key | str,
        message: str,
        payload: object = None,
        *,
        id: str | None = None,
        returns: type[R] | None = None,
        timeout: Duration | None = None,
    ) -> StepFuture[R]:
        """Like `send`, but waits for the reply. It fails with `no_reply` or `signal_timed_out`."""
        request = self._addressed(to, timeout, name=message, payload=with_classes(payload), id=id)
        return self._create(name, Spec("ask", request, self._payload_type(name, returns)))

    def join[R = Any](
        self,
        name: str,
        run: Key | str,
        *,
        returns: type[R] | None = None,
        timeout: Duration | None = None,
    ) -> StepFuture[R]:
        """The output of another run. It fails with `run_failed` unless that run succeeds."""
        return self._create(name, Spec("join", self._addressed(run, timeout), result_type(returns)))

    def approval(self, name: str, **options: Unpack[ApprovalOptions]) -> StepFuture[Approval]:
        """Waits for a person's decision. It fails with `rejected` or `signal_timed_out`."""
        spec = Spec("approval", self._request(approval=read_options(ApprovalOptions, options)))
        spec.wrap = lambda _, given: (
            given and Approval(given.get("by", ""), given.get("comment", ""))
        )
        return self._create(name, spec)

    async def race(
        self,
        name: str,
        branches: Mapping[str, Awaitable[Any] | Callable[[], Awaitable[Any]]],
        *,
        keep: Collection[str] = (),
    ) -> RaceResult:
        """Records which branch settles first, and raises if that one does.

        Steps and coroutines that lose are cancelled, unless their keys are in `keep`. Losers that
        have taken effect are compensated when the function ends.
        """
        self._steps.loop.require_own_code(name)
        pairs = branches.items() if isinstance(branches, Mapping) else ()
        if not pairs or not all(
            isinstance(k, str) and (isawaitable(v) or callable(v)) for k, v in pairs
        ):
            refuse(f"race {name} needs steps or coroutines by name, got {shown(branches)}")
        if isinstance(keep, str) or not all(key in branches for key in keep):
            refuse(f"keep of race {name} must list keys of its branches, got {shown(keep)}")
        return await self._steps.race(checked_name(name), branches, keep)

    async def cleanup[R = Any](self, code: Callable[[], Awaitable[R]]) -> R:
        """Runs steps that neither a stop nor a cancelled task interrupts, for `finally`.

        `await ctx.cleanup(lambda: ctx.step("unlock", unlock))`
        """
        self._steps.loop.require_own_code("cleanup")
        result: R = await clean_up(self._steps.loop, code, lambda: self._steps.stop_reason)
        return result

    def patched(self, name: str) -> bool:
        """True unless older code has taken the run past this point. A run keeps its answer."""
        self._steps.loop.require_own_code(name)
        return self._replay.cursor.is_patched(checked_name(name), self._replay.after)

    def now(self, name: str = "now") -> StepFuture[datetime]:
        """The time by the database's clock, in UTC."""
        spec = Spec("now", Value(None))
        spec.wrap = lambda recorded, _: _EPOCH + timedelta(milliseconds=recorded.last.at_ms)
        return self._create(name, spec)

    def random(self, name: str = "random") -> StepFuture[float]:
        """Uniform in [0, 1)."""
        return self._draw(name, "random", random.SystemRandom().random())

    def uuid(self, name: str = "uuid") -> StepFuture[UUID]:
        """A random UUID."""
        return self._draw(name, "uuid", uuid4())

    def continue_as_new(self, /, *args: Any, **kwargs: Any) -> Awaitable[NoReturn]:
        """Starts the function again with these arguments and an empty history, in the same run.

        It never returns, so the steps of `finally` blocks do not run.
        """
        self._steps.loop.require_own_code("continue_as_new")
        text = to_json("input", self._signature.input_of(args, kwargs, "mark"))
        self._steps.continue_as_new(text)
        return self._steps.loop.create_future()

    def _create(self, name: str, spec: Spec) -> StepFuture[Any]:
        return self._steps.start_step(checked_name(name), spec)

    def _act(self, name: str, spec: Spec, idempotent: bool | None) -> StepFuture[Any]:
        can_be_in_doubt = spec.undo is not None
        spec.is_idempotent = specs.idempotent_of(idempotent, can_be_in_doubt=can_be_in_doubt)
        return self._create(name, spec)

    def _draw(self, name: str, kind: str, drawn: object) -> StepFuture[Any]:
        # After an operator's retry, the step's reset record can carry the earlier value, which is
        # reused.
        reset = self._replay.history.resets.get(self._replay.name_of(checked_name(name)))
        text = reset.output if reset and reset.output else to_json(kind, drawn)
        return self._create(name, Spec(kind, Value(text), result_type(type(drawn))))

    def _listen(
        self, signal: str, returns: Any, timeout: Duration | None, on_timeout: object, wrap: Any
    ) -> StepFuture[Any]:
        signal = checked_name(signal)
        if on_timeout is not _FAIL and (timeout is None or callable(on_timeout)):
            refuse(f"on_timeout of the wait for {signal} must be a value, and needs a timeout")
        limit = {} if timeout is None else {"forMs": milliseconds("timeout", timeout)}
        request = self._request(wait={"signal": signal, **limit})
        spec = Spec("signal", request, self._payload_type(signal, returns))
        spec.target, spec.wrap, spec.for_ms = signal, wrap, limit.get("forMs", math.inf)
        spec.fallback = () if on_timeout is _FAIL else (on_timeout,)
        return self._steps.start_step(f"signal:{signal}", spec)

    def _payload_type(self, name: str, returns: Any) -> ResultType:
        # `typing.is_typeddict` does not know the TypedDict of typing_extensions.
        result = result_type(nested(returns) if hasattr(returns, "__required_keys__") else returns)
        if result.shape.is_composed:
            require_unambiguous(f"the wait for {name}", result.shape)
        return result

    def _post(self, name: str, spec: Spec) -> Awaitable[None]:
        """Creates a step that the function does not wait for. No stop may cancel its record."""
        self._steps.start_step(name, spec, CLEANUP)
        done = self._steps.loop.create_future()
        done.set_result(None)
        return done

    def _addressed(self, to: object, timeout: Duration | None, **fields: object) -> Request:
        fields["timeoutMs"] = None if timeout is None else milliseconds("timeout", timeout)
        given = {name: value for name, value in fields.items() if value is not None}
        return Request(to_json("step", {**specs.address_of(to), **given}))

    def _request(self, **fields: object) -> Request:
        return Request(to_json("step", fields))

    def _value(self, name: str, value: object) -> Request:
        return Request(to_json(name, value))


def _warn_of_unused_attempts(code: object, max_attempts: int) -> None:
    """Warns once per function, not per step: a loop can give each of its steps another name."""
    if max_attempts > 1:
        warn_once(
            f"The step that runs {getattr(code, '__qualname__', 'a callable')} has "
            f"max_attempts={max_attempts} and compensate, but is not declared idempotent. It is "
            "not retried after an ordinary error. Add idempotent=True if its service acts only "
            "once for each idempotency key."
        )
