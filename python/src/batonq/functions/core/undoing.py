"""What follows when the code of a function is over.

It records the failure, asks the server for a plan, and runs the planned recoveries and
compensations one at a time. The server plans from the records. The code of each compensation comes
from the replay, so only a step that the code has reached can be undone.

It runs after a success too, where only the losers of races are undone, and for an operator's undo
of one step of a run that has ended.
"""

from collections.abc import Iterable, Mapping
from typing import Any, NamedTuple

from ...gen.wire import JobError, PlannedUndo, PlanRequest
from ...job_error import job_error
from .history import STOP, UNDOABLE, Recorded
from .replay import Replay
from .step import Spec, Step

#: The result of the job that has run a function, see docs/protocol.md; or the error of that job.
End = dict[str, Any] | JobError


class Plan(NamedTuple):
    """Asks the server which steps to undo."""

    request: PlanRequest


class RecordFailure(NamedTuple):
    """Records `(failure)`.

    As for `Recover` and `Compensate`, the caller creates a step, and passes it to `Replay.enter`.
    """

    spec: Spec


class Recover(NamedTuple):
    """Runs a step in doubt again, to get its result."""

    step: Step


class Compensate(NamedTuple):
    """Without a `result`, the step is undone by its key."""

    step: Step
    result: Recorded | None


UndoCommand = Plan | RecordFailure | Recover | Compensate


class Closing(NamedTuple):
    """How a function ends. `request` asks what to undo, and is None if there is nothing."""

    end: End
    request: PlanRequest | None
    failure: Spec | None = None


class Undoing[Own: Step]:
    """Undoes the steps one at a time. A compensation that fails does not stop the others."""

    end: End | None = None
    _problem: Recorded | None = None

    def __init__(self, replay: Replay[Own], undoable: Mapping[str, Own], closing: Closing) -> None:
        self._replay = replay
        self._undoable = undoable
        self._closing = closing
        self._failure = closing.failure
        self._request = closing.request if undoable else None
        #: What is left to undo, with the next entry last.
        self._plan: list[PlannedUndo] = []

    def planned(self, plan: Iterable[PlannedUndo]) -> None:
        """The server has answered `Plan`."""
        history, request = self._replay.history, self._closing.request
        self._request, self._plan = None, list(plan)[::-1]
        planned = {one.step for one in self._plan}
        # The record of a race does not list a loser that had already ended and had no compensation.
        # If a deployment has since added one, the server cannot know that the step has lost. Such
        # steps are undone after the server's plan.
        # `is_kept` says that the function has succeeded. In any other plan, it does not matter who
        # has lost a race.
        self._plan[:0] = [
            PlannedUndo(step=name)
            for name, step in (self._undoable.items() if request and request.is_kept else ())
            if step.cancellation == "race" and name not in planned
            if UNDOABLE + name in history.steps and history.of(name).state == "succeeded"
        ]

    def next(self) -> UndoCommand | None:
        """The next command. None while a step or marker is under way, and when `end` is set."""
        replay = self._replay
        while ended := replay.upcoming:
            replay.take()
            if ended.name.endswith(".compensate") and ended.state == "failed":
                self._problem = self._problem or ended
        if replay.open or (self._request is not None and self._mark_added()):
            return None
        # `(failure)` is committed before any compensation, so that no later replay lets the
        # function go on with undone effects.
        if failure := self._failure:
            self._failure = None
            return RecordFailure(failure)
        if self._request is not None:
            return Plan(self._request)
        while self._plan:
            if command := self._command_of(self._plan.pop()):
                return command
        self.end = self._final_end()
        return None

    def _mark_added(self) -> bool:
        """Marks the recorded steps to which a deployment has added a compensation.

        The server plans from the records, and would leave them out.

        Returns whether there are such steps, so that the plan must wait for their markers.
        """
        history = self._replay.history
        added = [n for n in self._undoable if n in history.steps and not history.is_undoable(n)]
        for name in added:
            self._replay.cursor.mark(UNDOABLE + name)
        return bool(added)

    def _command_of(self, planned: PlannedUndo) -> UndoCommand | None:
        step = self._undoable.get(planned.step)
        if step is None:
            return None
        if planned.is_recovery:
            # The plan follows the records, but a deployment may have withdrawn `idempotent`. A
            # recovery could then repeat the effect.
            is_unsafe = step.spec.kind == "step" and step.spec.is_idempotent is False
            return None if is_unsafe else Recover(step)
        if step.spec.is_undone_by_key:
            return Compensate(step, None)
        # The compensation needs a result, from the step or from its recovery. Without one it is
        # left out, and the step stays unresolved.
        results = map(self._replay.history.of, (step.name, f"{step.name}.recover"))
        return next((Compensate(step, one) for one in results if one.state == "succeeded"), None)

    def _final_end(self) -> End:
        end, request, _ = self._closing
        if request is not None and request.undo and request.undo not in self._undoable:
            warning = f"Cannot undo {request.undo}: the code does not reach that step."
            return {"kind": "stopped", "warning": warning}
        # A failed compensation changes the outcome only if the function has failed or was stopped.
        # In the other cases, the server lists the step as unresolved.
        if self._problem is None or request is None or request.is_kept or request.undo:
            return end
        error = self._problem.last.error
        cause = self._replay.history.of(STOP).last.error if isinstance(end, dict) else end
        message = f"Step {self._problem.name} failed: {error.message}"
        return job_error(
            "compensation_failed", f"{message} The run ended because: {cause.message}", error.stack
        )
