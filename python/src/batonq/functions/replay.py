"""A durable function in memory, driven by its history. It starts no step, so it can be repeated.

A step settles only through a committed record, live and in replay alike. Records are delivered one
at a time, and the function runs until it waits again before the next one. So concurrent tasks
interleave in every replay as they did the first time.
"""

from __future__ import annotations

import asyncio
import heapq
from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from typing import Any, Literal, NamedTuple

from ..errors import BatonError, Cancelled, Fatal
from ..gen.wire import StepRecord
from .failures import StepFailed, is_stop
from .history import HALT, STOP, UNWIND, History, Recorded
from .loop import BranchTask, ReplayLoop
from .settlement import make_up, settle, settle_cancelled
from .step import (
    OUTERMOST,
    POSTS,
    WAITS,
    Cancellation,
    Scope,
    Spec,
    Step,
    StepFuture,
    current_scope,
)
from .trail import Trail

_STOPS = frozenset({STOP, UNWIND, HALT})
#: Their order does not matter, so concurrent ones can share a name.
_UNORDERED = POSTS | {"now", "random", "uuid"}
#: Ends a loop that catches every refusal.
_REFUSALS_MAX = 10_000
_STALLED = (
    "The function waits for a lock, event, queue or future that none of its steps can release."
)

EndingKind = Literal["returned", "continued", "raised"]


class Body(NamedTuple):
    """A function with its input. `run` returns JSON, and `seed` is the same throughout a run."""

    run: Callable[[Replay], Awaitable[bytes | None]]
    seed: int
    is_strict: bool
    renamed: Mapping[str, str]
    removed: Sequence[str]


class Ending(NamedTuple):
    """How the code has ended, after which step, and whether it knew of a stop by then."""

    kind: EndingKind
    json: bytes | None
    error: BaseException | None
    last: str
    was_stopped: bool


class Replay:
    """With `original`, it is a fork of that replay, in which the step `hidden` never ends."""

    #: The number of the latest delivered record, and its step.
    after = 0
    delivered: Step | None = None
    #: Grows whenever the function moves.
    version = 0
    #: Open steps that a function which has returned waits for.
    work_count = 0
    ending: Ending | None = None
    stop_reason: str | None = None
    #: Why the code does not fit the history.
    mismatch: str | None = None
    #: It fails the function even if it is caught.
    misuse: Exception | None = None
    #: A cancelled child could not undo its steps. The function has only seen the cancellation.
    leftover: StepFailed | None = None
    has_made_up_results = False
    is_closed = False
    _newest_after = 0
    _opened_count = 0
    _refusal_count = 0
    _stall: BaseException | None = None
    _has_cancelled_tasks = False
    _main: BranchTask

    def __init__(self, body: Body, original: Replay | None = None, hidden: str = "") -> None:
        self.body = body
        self.is_fork = original is not None
        self.history: History = original.history if original else History()
        self.trail: Trail = Trail(self.history, body.renamed, body.removed)
        self.loop = ReplayLoop(body.seed, self.refuse)  # type: ignore[abstract]
        #: Steps that the function has created, and whose results are not delivered.
        self.open: dict[str, Step] = {}
        #: Open steps that may have to be started or cancelled.
        self.changed: dict[str, Step] = {}
        #: Open steps that have no record, or that a deployment has added.
        self.unplaced: dict[str, Step] = {}
        self.undoable: list[Step] = []
        #: The latest wait for each signal, and earlier ones that nothing had awaited by then.
        self.listeners: dict[str, Step] = {}
        self.superseded: list[Step] = []
        #: Steps that were cancelled with their task or branch, and in reaction to which record.
        self.cut_off: dict[str, int] = {}
        self._hidden = hidden
        self._is_strict = body.is_strict
        #: A heap of the stops, and of the final records of open steps.
        self._ready: list[tuple[bool, int, str]] = []
        #: Steps that are cancelled without a record.
        self._refused: list[Step] = []
        #: Waits whose names a later one has taken. Only a stop wakes those.
        self.replaced: list[Step] = []
        if original:
            self.trail.markers.update(original.trail.markers)
            self._notice(self.history.steps)

    @property
    def is_replaying(self) -> bool:
        """Whether the function has been here before, or is not really here."""
        return self.is_fork or self.loop.is_dropped or self.after <= self.history.reacted_to

    def start(self) -> None:
        """Runs the function until it first waits."""
        self._react(self._create_main)

    def add(self, records: Iterable[StepRecord]) -> None:
        """Appends committed records to the history."""
        self._notice({record.name: None for record in records if self.history.add(record)})

    def create(self, given: str, spec: Spec, scope: Scope | None = None) -> Step:
        """Creates a step of the function's code."""
        self.require_own_code(given)
        is_cleanup, branches = scope or current_scope.get()
        if spec.kind == "publish":
            self.trail.skip_before(given, self.after)
        step = Step(self, given, self.trail.name_of(given), spec)
        has_continued = self.ending and self.ending.kind == "continued"
        if self.is_closed or self.loop.is_dropped or (has_continued and not is_cleanup):
            return step
        if is_cleanup or self.stop_reason:
            step.cleanup = "declared" if is_cleanup else "undeclared"
        if step.cleanup == "undeclared" and self._is_strict:
            step.cancellation = "stop"
        elif branches and any(branch.is_lost for branch in branches):
            step.cancellation = "race"
        elif self.open and (earlier := self.open.get(self.trail.name_of(given, -1))):
            self._replace(earlier)
        self.trail.reach(given, step.name)
        if spec.undo:
            self.undoable.append(step)
        if step.cancellation and step.name not in self.history.steps:
            self._refused.append(step)
            self._moved()
            return step
        # It has started before its function became strict.
        if step.cancellation == "stop":
            step.cancellation = None
        for branch in branches:
            branch.steps.append(step)
        if spec.kind == "signal":
            self._listen(step)
        return self._open(step)

    def close(self) -> None:
        """Leaves the open steps behind. Only those of `begin` can follow."""
        self.is_closed = True
        self.open, self.changed, self.unplaced, self._refused = {}, {}, {}, []

    def begin(self, name: str, spec: Spec) -> StepFuture[Any]:
        """Creates a step of the runtime, after `close`."""
        own = f"{name}~0" if name in self.trail.reached else name
        return self._open(Step(self, name, own, spec)).future

    def cancel(self, step: Step, why: Cancellation) -> None:
        """Cancels an open step. It settles when its final record comes."""
        if self.open.get(step.name) is step:
            if why == "race" and not step.cancellation:
                self.cut_off[step.name] = self.after
            step.may_finish &= why != "race"
            step.cancellation = "stop" if step.cancellation == "stop" else why
            self.changed[step.name] = step

    def abandon(self, step: Step) -> bool:
        """Cancels a step for asyncio. Returns False if no record will end it."""
        if self.loop.is_dropped or self.open.get(step.name) is not step:
            return False
        self.cut_off.setdefault(step.name, self.after)
        step.is_abandoned, step.loss = True, "lost"
        self.cancel(step, "race")
        return True

    def end(self, kind: EndingKind, json: bytes | None, error: BaseException | None = None) -> None:
        """Ends the code. The first ending counts."""
        if self.ending or self.loop.is_dropped:
            return
        if self._stall:
            kind, error = "raised", self._stall
        last = self.delivered.name if self.delivered else ""
        self.ending = Ending(kind, json, error, last, bool(self.stop_reason))
        self._moved()

    def reject(self, mismatch: str) -> None:
        """Notes that the code does not fit the history."""
        self.mismatch = self.mismatch or mismatch

    def refuse(self, message: str) -> Exception:
        """Notes a misuse, and returns the error to raise."""
        error = BatonError("invalid_argument", message)
        self.misuse = self.misuse or error
        return error

    def require_own_code(self, name: str) -> None:
        """Refuses a use of `ctx` by the code of a step."""
        if asyncio._get_running_loop() is not self.loop:
            raise self.refuse(f"The code of a step uses ctx for {name}. Use it outside of steps.")

    def hidden_failure(self) -> BaseException | None:
        """An error that fails the function although it has not raised it."""
        # asyncio clears this flag when code retrieves the error.
        errors = (one._exception for one in self.loop.failed if one._log_traceback)
        return self.misuse or self.leftover or next((e for e in errors if not is_stop(e)), None)

    def watch_for_stop(self) -> Callable[[], None]:
        """Returns a function that raises a stop which has come since this call."""
        is_exempt = self.stop_reason or current_scope.get().is_cleanup

        def raise_if_stopped() -> None:
            if self.stop_reason and not is_exempt:
                raise Cancelled(self.stop_reason)

        return raise_if_stopped

    def deliver_next(self, *, past_missed: bool = False) -> bool:
        """Lets the function go on by one record. Returns False if there is none."""
        if self._refused:
            self._react(self._reject_refused)
            return True
        # A stop that finds no step would reach no task of the function.
        if not self.open or not self._ready:
            return False
        _, number, name = self._ready[0]
        recorded = self.history.of(name)
        # A page can end between a stop and the repair that has discarded it.
        is_current = recorded.number == number
        if is_current and not past_missed and self._is_early(recorded):
            return False
        heapq.heappop(self._ready)
        if is_current and name in self.open:
            self._react(self._deliver, self.open[name], recorded)
        elif is_current and name in _STOPS and not self.is_closed:
            self._react(self._stop, recorded)
        return True

    def assume(self, steps: Sequence[Step], result: object) -> None:
        """Ends open steps of a fork with a made-up result."""
        self.has_made_up_results = True
        for step in steps:
            self._forget(step)
        self._react(make_up, self, steps, result)

    def _create_main(self) -> None:
        self._main = self.loop.create_task(self._run_body())

    async def _run_body(self) -> None:
        current_scope.set(OUTERMOST)
        try:
            self.end("returned", await self.body.run(self))
        except BaseException as error:
            self.end("raised", None, error)

    def _react(self, action: Callable[..., object], *args: object) -> None:
        """Runs the function. Tasks that no step can wake are cancelled, so each `finally` runs."""
        self.loop.run(action, *args)
        if self.open or self._refused or self.is_closed or self.mismatch:
            return
        if self.ending is None and self._stall:
            self._react(self.end, "raised", None, self._stall)
        elif self.ending is None:
            self._stall = self.hidden_failure() or (
                Cancelled(self.stop_reason)
                if self.stop_reason
                else Fatal(_STALLED, code="function_stalled")
            )
            self._react(self._main.cancel)
        elif (self.ending.error or self.stop_reason) and not self._has_cancelled_tasks:
            self._has_cancelled_tasks = True
            if self.ending.kind != "continued":
                self.loop.run(self.loop.cancel_tasks)

    def _is_early(self, recorded: Recorded) -> bool:
        """Whether added steps must end first, so that this record overtakes none behind them."""
        if recorded.is_added or self.is_closed:
            return False
        # A step that a stop has cancelled can have its first record after that.
        if recorded.name in _STOPS:
            return any(step.after < recorded.number for step in self.trail.missed())
        missed = self.trail.first_missed() if self.unplaced else None
        return missed is not None and (
            missed.first.number < recorded.number or missed.after == self.after
        )

    def _notice(self, names: Iterable[str]) -> None:
        for name in names:
            if name in self.open:
                self._match(self.open[name])
            elif name in _STOPS and name in self.history.steps:
                heapq.heappush(self._ready, (True, self.history.steps[name].number, name))
            else:
                self.trail.expect(name)

    def _match(self, step: Step) -> None:
        name, spec = step.name, step.spec
        recorded = self.history.steps.get(name)
        if recorded is None:
            self.unplaced[name] = self.changed[name] = step
            return
        step.attached = {}
        if recorded.is_added:
            self.unplaced[name] = step
        else:
            self.unplaced.pop(name, None)
        was, now = (recorded.kind, recorded.first.target), (spec.kind, spec.target)
        if was != now and spec.kind != "failure":
            self.reject(
                f'Step {name} is recorded as "{" ".join(was).strip()}", '
                f'but the code makes it "{" ".join(now).strip()}".'
            )
        elif not recorded.is_final:
            self.changed[name] = step
        elif name != self._hidden:
            heapq.heappush(self._ready, (not recorded.is_added, recorded.number, name))

    def _replace(self, earlier: Step) -> None:
        """Handles an open step that has the name of a new one."""
        if earlier.name == self._hidden or earlier.spec.kind in _UNORDERED:
            return
        if earlier.spec.kind not in WAITS:
            advice = f'Give each its own name, such as f"{earlier.given} {{item.id}}".'
        elif earlier.cancellation:
            return
        elif earlier.has_lost or (earlier.is_left_pending and earlier.after != self.after):
            self.cancel(earlier, "replaced")
            return
        else:
            advice = "Await one step in both places, or cancel the first, as ctx.race does."
        raise self.refuse(f"Two steps named {earlier.given} run at the same time. {advice}")

    def _listen(self, step: Step) -> None:
        previous = self.listeners.get(step.given)
        if step.name not in self.history.steps:
            step.previous = previous
        if previous and not previous.observers:
            self.superseded.append(previous)
        self.listeners[step.given] = step
        # A race that is already won lets the function go on without a record.
        self.loop.call_soon(lambda: setattr(step, "opened_count", self._opened_count))

    def _open(self, step: Step) -> Step:
        self._newest_after = step.after
        self._opened_count += 1
        self.open[step.name] = step
        self.work_count += step.is_work
        self._match(step)
        self._moved()
        return step

    def _moved(self) -> None:
        self.version += 1
        if self.delivered and not self.is_closed:
            self.delivered.is_bypassed = False

    def _forget(self, step: Step) -> None:
        self.version += 1
        self.work_count -= step.is_work
        del self.open[step.name]
        self.changed.pop(step.name, None)
        self.unplaced.pop(step.name, None)

    def _deliver(self, step: Step, recorded: Recorded) -> None:
        self._forget(step)
        if not recorded.is_added:
            self.after, self.delivered = recorded.number, step
        step.is_bypassed = (
            self._newest_after != step.after
            or self._opened_count > step.opened_count
            or self.ending is not None
        )
        settle(self, step, recorded)

    def _reject_refused(self) -> None:
        steps, self._refused = self._refused, []
        self._refusal_count += 1
        if self._refusal_count < _REFUSALS_MAX:
            for step in steps:
                settle_cancelled(self, step)
        elif self.stop_reason:
            self.end("returned", None)

    def _stop(self, stop: Recorded) -> None:
        if self.stop_reason and stop.name != HALT:
            return
        self.after, self.delivered, self._refusal_count = stop.number, None, 0
        self.version += 1
        reason = stop.last.error.message or "Another branch of the function has failed."
        self.stop_reason = self.stop_reason or reason
        self._is_strict |= stop.name == HALT
        is_lenient = stop.name == UNWIND and not self._is_strict
        for step in self.open.values():
            if step.cleanup == "declared":
                continue
            is_reaction = self.history.of(step.cause).state == "failed"
            if is_lenient and step.is_work and not step.cancellation:
                step.cleanup = "presumed" if is_reaction else step.cleanup
                # Another run may never answer.
                step.may_finish = step.spec.kind not in ("ask", "join")
            self.cancel(step, "stop")
        for step in self.replaced:
            if not step.future.done():
                step.future.set_exception(Cancelled(self.stop_reason))
