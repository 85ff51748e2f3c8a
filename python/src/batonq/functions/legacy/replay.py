"""A function of the older form in memory. It starts no step, so a look-ahead can repeat it."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Collection, Mapping, Sequence
from typing import Any, Literal, NamedTuple

from ...errors import BatonError, Cancelled
from ..core.cursor import Cursor
from ..core.failure import LEFTOVER_CODES
from ..core.history import HALT, UNWIND, History, Recorded
from ..core.lifecycle import REFUSALS_MAX
from ..core.replay import STOPS, Replay
from ..core.step import ACTIONS, POSTS, UNORDERED, WAITS, Event, Spec, Value
from ..failures import StepFailed, error_of_step, stalled
from ..loop import BranchTask, ReplayLoop
from ..program import Body, RaceResult
from ..scope import OUTERMOST, Scope, current_scope
from ..step_future import LOST_ADVICE, StepFuture
from .step import Cancellation, LegacyStep

EndingKind = Literal["returned", "continued", "raised"]


class LegacyBody(NamedTuple):
    """`race` is that of this runtime."""

    code: Body
    is_strict: bool
    race: Callable[..., Awaitable[RaceResult]]
    intercept: Callable[[str, str, Spec], Spec]


class Ending(NamedTuple):
    """How the code has ended, after which step, and whether it knew of a stop by then."""

    kind: EndingKind
    json: bytes | None
    error: BaseException | None
    last: str
    was_stopped: bool
    is_after_cleanup: bool


class LegacyReplay(Replay[LegacyStep]):
    """With `original`, it is a fork of that replay, in which the step `hidden` never ends."""

    is_durable = False
    #: The step of the latest delivered record.
    delivered: LegacyStep | None = None
    #: Grows whenever the function moves.
    version = 0
    #: Open steps that a function which has returned waits for.
    work_count = 0
    ending: Ending | None = None
    stop_reason: str | None = None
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

    def __init__(
        self,
        history: History,
        body: LegacyBody,
        original: LegacyReplay | None = None,
        hidden: str = "",
    ) -> None:
        self.body = body
        self.is_fork = original is not None
        self.loop = ReplayLoop(body.code.seed, self.refuse)  # type: ignore[abstract]
        self.lost_tasks: set[BranchTask] = set()
        #: New steps of clean-up, with the errors that were on their way.
        self.reactions: list[tuple[LegacyStep, BaseException]] = []
        self.undoable: list[LegacyStep] = []
        #: The latest wait for each signal, and earlier ones that nothing had awaited by then.
        self.listeners: dict[str, LegacyStep] = {}
        self.superseded: list[LegacyStep] = []
        #: Steps that were cancelled with their task or branch, and in reaction to which record.
        self.cut_off: dict[str, int] = {}
        self._hidden = hidden
        self._is_strict = body.is_strict
        #: Steps that are cancelled without a record.
        self._refused: list[LegacyStep] = []
        #: Waits whose names a later one has taken. Only a stop wakes those.
        self.replaced: list[LegacyStep] = []
        super().__init__(history, Cursor(history, body.code.renamed, body.code.removed))
        if original:
            self.cursor.markers.update(original.cursor.markers)

    @property
    def replay(self) -> LegacyReplay:
        return self

    @property
    def is_replaying(self) -> bool:
        """Whether the function has been here before, or is not really here."""
        return self.is_fork or self.loop.is_dropped or self.after <= self.history.reacted_to

    def start(self) -> None:
        """Runs the function until it first waits."""
        self._react(self._create_main)

    def start_step(self, given: str, spec: Spec, scope: Scope | None = None) -> StepFuture[Any]:
        return self.create(given, spec, scope).future

    async def race(
        self, name: str, branches: Mapping[str, Any], keep: Collection[str]
    ) -> RaceResult:
        return await self.body.race(self, name, branches, keep)

    def continue_as_new(self, input: bytes) -> None:
        self.end("continued", input)

    def create(self, given: str, spec: Spec, scope: Scope | None = None) -> LegacyStep:
        """Creates a step of the function's code."""
        self.loop.require_own_code(given)
        is_cleanup, branches, error = scope or current_scope.get()
        if spec.kind == "publish":
            self.cursor.skip_before(given, self.after)
        step = self._new_step(given, self.name_of(given), spec)
        if error and spec.kind in ACTIONS:
            self.reactions.append((step, error))
        has_continued = self.ending and self.ending.kind == "continued"
        if self.is_closed or self.loop.is_dropped or (has_continued and not is_cleanup):
            return step
        if is_cleanup or self.stop_reason:
            step.cleanup = "declared" if is_cleanup else "undeclared"
        if step.cleanup == "undeclared" and self._is_strict:
            step.cancellation = "stop"
        elif branches and any(branch.is_lost for branch in branches):
            step.cancellation = "race"
        elif self.open and (earlier := self.open.get(self.cursor.name_of(given, -1))):
            self._replace(earlier)
        if not self.claim(step):
            return step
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
        super().close()
        self.is_closed, self._refused = True, []

    def begin(self, name: str, spec: Spec) -> StepFuture[Any]:
        """Creates a step of the runtime, after `close`."""
        own = f"{name}~0" if name in self.cursor.reached else name
        return self._open(self._new_step(name, own, spec)).future

    def cancel(self, step: LegacyStep, why: Cancellation) -> None:
        """Cancels an open step. It settles when its final record comes."""
        if self.open.get(step.name) is step:
            if why == "race" and not step.cancellation:
                self.cut_off[step.name] = self.after
            step.may_finish &= why != "race"
            step.cancellation = "stop" if step.cancellation == "stop" else why
            self.changed[step.name] = step

    def abandon(self, step: LegacyStep) -> bool:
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
        is_after_cleanup = self.delivered is not None and self.delivered.cleanup == "declared"
        self.ending = Ending(kind, json, error, last, bool(self.stop_reason), is_after_cleanup)
        self._moved()

    def refuse(self, message: str) -> Exception:
        """Notes a misuse, and returns the error to raise."""
        error = BatonError("invalid_argument", message)
        self.misuse = self.misuse or error
        return error

    def hidden_failure(self) -> BaseException | None:
        """An error that fails the function although it has not raised it."""
        return self.misuse or self.leftover or self.loop.unread_error()

    def deliver_next(self, *, past_missed: bool = False) -> bool:
        """Lets the function go on by one record. Returns False if there is none."""
        if self._refused:
            self._react(self._reject_refused)
            return True
        recorded = self.upcoming
        if recorded is None or (not past_missed and self._is_early(recorded)):
            return False
        if step := self.take():
            self._react(self._deliver, step, recorded)
        elif recorded.name in STOPS and not self.is_closed:
            self._react(self._stop, recorded)
        return True

    def assume(self, steps: Sequence[LegacyStep], result: object) -> None:
        """Ends open steps of a fork with a made-up result."""
        self.has_made_up_results = True
        for step in steps:
            self.forget(step, "drop")
        self._react(self._make_up, steps, result)

    def _create_main(self) -> None:
        self._main = self.loop.create_task(self._run_body())

    async def _run_body(self) -> None:
        current_scope.set(OUTERMOST)
        try:
            self.end("returned", await self.body.code.run(self))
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
            self._stall = self.hidden_failure() or stalled(self.stop_reason)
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
        if recorded.name in STOPS:
            return any(step.after < recorded.number for step in self.cursor.missed())
        missed = self.cursor.first_missed() if self.unrecorded else None
        return missed is not None and (
            missed.first.number < recorded.number or missed.after == self.after
        )

    def _new_step(self, given: str, name: str, spec: Spec) -> LegacyStep:
        spec = spec if self.is_fork else self.body.intercept(given, name, spec)
        step = LegacyStep(given, name, spec, self, self.loop)
        step.cause = self.delivered.name if self.delivered else step.cause
        step.task, step.lost_tasks = self.loop.current_branch(), self.lost_tasks
        step.on_abandon = self.abandon
        return step

    def _match(self, step: LegacyStep) -> None:
        super()._match(step)
        if self.history.of(step.name).is_added:
            self.unrecorded[step.name] = step

    def _make_ready(self, recorded: Recorded, rank: int = 0) -> None:
        """The end of an added step is delivered before all other records."""
        if recorded.name != self._hidden:
            super()._make_ready(recorded, -recorded.is_added)

    def _replace(self, earlier: LegacyStep) -> None:
        """Handles an open step that has the name of a new one."""
        if earlier.name == self._hidden or earlier.spec.kind in UNORDERED:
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

    def _listen(self, step: LegacyStep) -> None:
        previous = self.listeners.get(step.given)
        if step.name not in self.history.steps:
            step.previous = previous
        if previous and not previous.observers:
            self.superseded.append(previous)
        self.listeners[step.given] = step
        # A race that is already won lets the function go on without a record.
        self.loop.call_soon(lambda: setattr(step, "opened_count", self._opened_count))

    def _open(self, step: LegacyStep) -> LegacyStep:
        self._newest_after = step.after
        self._opened_count += 1
        self.work_count += step.is_work
        self.enter(step)
        self._moved()
        return step

    def _moved(self) -> None:
        self.version += 1
        if self.delivered and not self.is_closed:
            self.delivered.is_bypassed = False

    def forget(self, step: LegacyStep, event: Event) -> None:
        super().forget(step, event)
        self.version += 1
        self.work_count -= step.is_work

    def _deliver(self, step: LegacyStep, recorded: Recorded) -> None:
        if not recorded.is_added:
            self.after, self.delivered = recorded.number, step
        step.is_bypassed = (
            self._newest_after != step.after
            or self._opened_count > step.opened_count
            or self.ending is not None
        )
        self._settle(step, recorded)

    def _settle(self, step: LegacyStep, recorded: Recorded) -> None:
        state, why, code = recorded.state, step.cancellation, recorded.last.error.code
        # A stopped run passes over added steps.
        is_done = state in ("succeeded", "skipped") or (recorded.is_added and state == "cancelled")
        if is_done and (why is None or (why == "race" and step.loss != "lost")):
            if mismatch := step.resolve(recorded, may_fail=self.is_closed):
                self.reject(mismatch, is_steady=True)
        elif why:
            if recorded.kind == "workflow" and code in LEFTOVER_CODES:
                self.leftover = self.leftover or error_of_step(recorded)
            self._settle_cancelled(step)
        elif step.spec.fallback and code == "signal_timed_out":
            step.future.set_result(*step.spec.fallback)
        elif recorded.kind in POSTS:
            # Nothing awaits it, and a loop over messages would never notice.
            self.end("raised", None, error_of_step(recorded))
        else:
            step.fail(error_of_step(recorded))

    def _settle_cancelled(self, step: LegacyStep) -> None:
        if step.is_abandoned or step.future.done():
            step.future.cancel()
        elif step.cancellation == "replaced":
            self.replaced.append(step)
        elif step.cancellation == "stop" and self.stop_reason:
            step.future.set_exception(Cancelled(self.stop_reason))
        else:
            message = f"Step {step.name} has lost its race. {LOST_ADVICE}"
            step.future.set_exception(Cancelled(message))

    def _make_up(self, steps: Sequence[LegacyStep], result: object) -> None:
        """A value that is already known stays, such as the winner of a race."""
        for step in steps:
            spec = step.spec
            if step.cancellation:
                self._settle_cancelled(step)
            elif isinstance(spec.work, Value) and spec.work.json:
                step.future.set_result(spec.result.decode(spec.work.json))
            else:
                step.future.set_result(result)

    def _reject_refused(self) -> None:
        steps, self._refused = self._refused, []
        self._refusal_count += 1
        if self._refusal_count < REFUSALS_MAX:
            for step in steps:
                self._settle_cancelled(step)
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
