"""Connects a function to the state machine of `@durable`.

Calls of `ctx` and uses of futures become events, and commands settle futures.
"""

from __future__ import annotations

import asyncio
import re
from collections.abc import Collection, Iterable, Mapping
from typing import Any

from ..errors import BatonError, Cancelled
from ..gen.wire import PlannedUndo, PlanRequest
from .compensation import compensation_of, recovery_of
from .core.cursor import Cursor
from .core.failure import misuse
from .core.history import FAILURE, History
from .core.lifecycle import LEFT_BEHIND, Cancel, Command, Ending, Lifecycle, Settle, Start
from .core.replay import Replay
from .core.scheduler import Intent
from .core.step import ACTIONS, Request, Spec, Step
from .core.undoing import Compensate, End, Plan, RecordFailure, Recover
from .failures import SHARED_ADVICE, error_of_step, failure_of, is_of_other_loop, is_stop, stalled
from .loop import BranchTask, ReplayLoop
from .program import Body, ProgramOptions, RaceResult
from .race import race
from .scope import CLEANUP, OUTERMOST, Scope, current_scope, error_in_flight
from .step_future import LOST_ADVICE, FutureStep, StepFuture, Use


class DurableStep(FutureStep):
    """Reports the uses of its future to its program."""

    #: If this wait has lost a race and is used in a later race: the new wait that continues it.
    successor: DurableStep | None = None
    has_result = False
    callback_count = 0

    def __init__(self, program: DurableProgram, given: str, name: str, spec: Spec) -> None:
        spec = program.options.intercept(given, name, spec)
        super().__init__(given, name, spec, program.replay, program.loop)
        self._program = program

    def used(self, how: Use, callback: object = None) -> None:
        program = self._program
        self.callback_count += (how == "callback") - (how == "release")
        if how == "release":
            program.released.setdefault(id(callback), (callback, []))[1].append(self)
        # After the end, `gather` reads errors that nothing will handle.
        elif how != "result" or not program.lifecycle.ending:
            program.lifecycle.awaited(self)
            if self.has_result and self.cancellation == "race" and not self.is_abandoned:
                program.refuse(f"Step {self.name} has lost its race. {LOST_ADVICE}")

    def abandon(self) -> bool:
        if self._program.loop.is_dropped or self._program.replay.open.get(self.name) is not self:
            return False
        self.is_abandoned = True
        if not self.cancellation:
            self._program.call_off(self.name, [self])
        return True


class DurableProgram:
    """Drives one replay of a function's code. It implements `Steps` for the function's `ctx`."""

    #: Set while the program needs a plan from the server.
    plan_request: PlanRequest | None = None
    _main: BranchTask
    _stall: BaseException | None = None
    _has_cancelled_tasks = False
    _has_raised = False

    def __init__(self, history: History, body: Body, options: ProgramOptions) -> None:
        self.options = options
        self.loop = ReplayLoop(body.seed, self.refuse)  # type: ignore[abstract]
        replay: Replay[DurableStep] = Replay(history, Cursor(history, body.renamed, body.removed))
        self.lifecycle = Lifecycle(
            replay, options.is_code_changed, options.undo, is_older=history.is_older
        )
        #: The steps of each `asyncio.wait` that has returned in this replay tick, by its callback's
        #: id.
        self.released: dict[int, tuple[object, list[DurableStep]]] = {}
        self._body = body

    @property
    def replay(self) -> Replay[DurableStep]:
        return self.lifecycle.replay

    @property
    def end(self) -> End | None:
        """How the job ends, once the function is over."""
        loop, end = self.loop, self.lifecycle.end
        # Shared asyncio objects have caused this departure. No deployment would end a pause, so
        # fail.
        if loop.is_sharing and self.lifecycle.departure:
            return misuse(SHARED_ADVICE).error
        if isinstance(end, dict) and end["kind"] in ("returned", "continued"):
            errors = filter(None, (loop.unread_error(), *loop.forgotten_errors()))
            for name in (name for error in errors for name in failure_of(error).causes):
                return {**end, "warning": LEFT_BEHIND.format(name)}
        return end

    @property
    def departure(self) -> str | None:
        """Why the run must pause, unless the code still creates a step or ends."""
        return None if self.loop.is_sharing else self.lifecycle.departure

    @property
    def is_ending(self) -> bool:
        return self.lifecycle.is_ending

    @property
    def has_caught(self) -> bool:
        """Steps have failed, and the code has received each failure and goes on."""
        if not (self._has_raised and self.lifecycle.has_seen_failures):
            return False
        return self.loop.unread_error() is None and not self.loop.forgotten_errors()

    @property
    def is_replaying(self) -> bool:
        return self.loop.is_dropped or self.replay.is_replaying

    @property
    def stop_reason(self) -> str | None:
        return self.lifecycle.stop_reason

    def advance(self) -> bool:
        """Performs the lifecycle's next command. Returns False if the code must wait."""
        command = self.lifecycle.next()
        if isinstance(command, Plan):
            self.plan_request = command.request
        elif command is not None:
            self.loop.run(self._perform, command)
            self._come_to_rest()
            return True
        return False

    def intent_of(self, step: Step) -> Intent:
        return self.lifecycle.intent_of(step)

    def planned(self, plan: Iterable[PlannedUndo]) -> None:
        self.plan_request = None
        self.lifecycle.planned(plan)

    def start_step(self, given: str, spec: Spec, scope: Scope | None = None) -> StepFuture[Any]:
        return self.open(given, spec, scope).future

    def open(self, given: str, spec: Spec, scope: Scope | None = None) -> DurableStep:
        """Creates a step of the function's code."""
        self.loop.require_own_code(given)
        is_cleanup, branches, error = scope or current_scope.get()
        step = DurableStep(self, given, self.replay.name_of(given), spec)
        if self.loop.is_dropped:
            return step
        step.is_cleanup = is_cleanup
        # A stop also reaches the code through cancelled tasks and groups, and after `ctx.cleanup`.
        if self.stop_reason and is_stop(error_in_flight(self.loop)):
            self.lifecycle.unwinds()
        self.lifecycle.created(step, any(branch.is_lost for branch in branches))
        for branch in branches:
            branch.steps.append(step)
        if is_cleanup and spec.kind in ACTIONS:
            self._suspect(step, error)
        return step

    async def race(
        self, name: str, branches: Mapping[str, Any], keep: Collection[str]
    ) -> RaceResult:
        return await race(self, name, branches, keep)

    def decide(self, given: str, spec: Spec, losers: list[DurableStep]) -> DurableStep:
        """Records a race, and cancels its losers."""
        spec.losers = [step.name for step in losers]
        decision = self.open(given, spec, CLEANUP)
        self.lifecycle.raced(decision, losers)
        return decision

    def call_off(self, name: str, steps: list[DurableStep]) -> None:
        """Records that asyncio has cancelled these steps, as a race without a winner."""
        given = f"cancel:{re.sub(r'~(?=[0-9]+$)', '#', name)}"
        decision = self.decide(given, Spec("race", Request(b"null")), steps)
        self._suspect(decision, error_in_flight(self.loop))

    def continue_as_new(self, input: bytes) -> None:
        self._end(Ending("continued", input))

    def refuse(self, message: str) -> Exception:
        """Notes a misuse, which fails the function even if it is caught, and returns its error."""
        self.lifecycle.misused(misuse(message))
        return BatonError("invalid_argument", message)

    def _suspect(self, step: Step, error: BaseException | None) -> None:
        """Pauses the run if this new step reacts to an error that a bad deployment may cause."""
        if step.name in self.replay.unrecorded:
            for one in filter(None, (error, *self.loop.recent_errors)):
                self.lifecycle.failing(failure_of(one))

    def _perform(self, command: Command) -> None:
        match command:
            case Start():
                self._main = self.loop.create_task(self._run_body())
            case Settle(DurableStep() as step, recorded, has_result):
                step.has_result = has_result
                if step.is_abandoned:
                    step.future.cancel()
                elif not has_result:
                    self._has_raised = True
                    step.fail(error_of_step(recorded))
                elif recorded.state == "failed":
                    step.future.set_result(*step.spec.fallback)
                elif mismatch := step.resolve(recorded):
                    self.replay.reject(mismatch, is_steady=True)
            case Cancel(steps):
                for one in steps:
                    self._cancel(one)
            case RecordFailure(spec):
                self._begin(FAILURE, spec)
            case Recover(undone):
                undone.context.run(self._begin, f"{undone.name}.recover", recovery_of(undone))
            case Compensate(undone, result):
                history, name = self.replay.history, undone.name
                source = result or self.options.key_of(history, name)
                spec = undone.context.run(compensation_of, history, undone, source)
                spec.must_settle = result is None and history.of(name).state != "succeeded"
                undone.context.run(self._begin, f"{name}.compensate", spec)

    def _cancel(self, step: Step) -> None:
        assert isinstance(step, DurableStep)
        if step.is_abandoned or step.future.done():
            step.future.cancel()
        elif step.cancellation == "race":
            message = f"Step {step.name} has lost its race. {LOST_ADVICE}"
            step.future.set_exception(Cancelled(message))
        else:
            step.future.set_exception(Cancelled(self.stop_reason or "cancelled"))

    def _begin(self, given: str, spec: Spec) -> None:
        """Creates a step that the code has not asked for, such as a compensation."""
        name = f"{given}~0" if given in self.replay.cursor.reached else given
        self.replay.enter(DurableStep(self, given, name, spec))

    async def _run_body(self) -> None:
        current_scope.set(OUTERMOST)
        try:
            self._end(Ending("returned", await self._body.run(self)))
        except BaseException as error:
            if not self.loop.is_dropped:
                if is_of_other_loop(error):
                    self.loop.refuse_sharing()
                is_stall = self._stall and isinstance(error, asyncio.CancelledError)
                self._end(Ending("raised", None, failure_of((is_stall and self._stall) or error)))

    def _end(self, ending: Ending) -> None:
        if not self.loop.is_dropped:
            self.lifecycle.ended(ending)

    def _come_to_rest(self) -> None:
        """Checks the code once no task can run. If no step can wake a task, it is cancelled.

        The cancellation makes its `finally` blocks run.
        """
        lifecycle, loop = self.lifecycle, self.loop
        if any(map(is_of_other_loop, loop.recent_errors)):
            loop.refuse_sharing()
        while lifecycle.is_starved and not lifecycle.ending:
            if self._stall:
                self._end(Ending("raised", None, failure_of(self._stall)))
            else:
                error = loop.unread_error()
                self._stall = error or stalled(self.stop_reason)
                failure = failure_of(self._stall)
                if not self.stop_reason:
                    lifecycle.misused(failure if error else failure._replace(kind="bug"))
                loop.run(self._main.cancel)
        ending = lifecycle.ending
        if ending is None:
            self._require_no_losers()
        elif not ending.failure:
            if error := loop.unread_error(spares_optional=not lifecycle.is_failing):
                lifecycle.misused(failure_of(error))
            for error in loop.forgotten_errors():
                lifecycle.unhandled(failure_of(error).causes)
        self.released.clear()
        is_over = ending and ending.kind != "continued" and (ending.failure or self.stop_reason)
        if is_over and lifecycle.is_starved and not self._has_cancelled_tasks:
            self._has_cancelled_tasks = True
            loop.run(loop.cancel_tasks)

    def _require_no_losers(self) -> None:
        """Refuses an `asyncio.wait` that could leave a wait for a signal or approval open.

        It does so whichever step has won, so that the first test of such code fails.
        """
        for _, steps in self.released.values():
            wait = next((one for one in steps if one.spec.kind in ("signal", "approval")), None)
            left = (one for one in steps if one.state != "settled" and not one.cancellation)
            if wait and any(not one.callback_count for one in left):
                self.refuse(
                    f"{wait.name} would stay open if it lost asyncio.wait, and take a message that "
                    'nothing reads. Use ctx.race("name", {"first": ..., "second": ...}), which '
                    "cancels its losers."
                )
