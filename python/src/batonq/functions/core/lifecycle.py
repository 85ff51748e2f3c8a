"""The rules of `@durable`. Its methods are the events of the code, and `next` gives a command.

It never runs that code. The cases of test/conformance/core-cases.yaml specify it.
"""

from collections.abc import Iterable, Sequence
from typing import Generic, Literal, NamedTuple

from ...gen.wire import PlannedUndo, PlanRequest
from ...json_text import to_json
from ...marks import read_marked
from .closed_past import ClosedPast
from .correctable_steps import correctable_steps
from .failure import LEFTOVER_CODES, Failure, failure_of_step, misuse
from .history import FAILURE, STOP, UNWIND, IsCodeChanged, Recorded
from .kept_effects import KeptEffects
from .replay import Own, Replay
from .scheduler import Intent
from .signals import Signals
from .step import POSTS, UNORDERED, WAITS, Request, Spec, Step
from .undoing import Closing, End, UndoCommand, Undoing

#: Ends a loop that catches every refusal.
REFUSALS_MAX = 10_000
LEFT_BEHIND = "Step {} has failed after the function had gone on without it."
HAS_FAILED = "The run has failed and begun its compensations, but the code no longer fails."


class Ending(NamedTuple):
    """How the code has ended: with JSON, or with a failure."""

    kind: Literal["returned", "continued", "raised"]
    json: bytes | None = None
    failure: Failure | None = None


class Start(NamedTuple):
    """Calls the function."""


class Settle(NamedTuple):
    """Gives the code the result of a step, or its error."""

    step: Step
    recorded: Recorded
    has_result: bool


class Cancel(NamedTuple):
    """The steps raise `Cancelled`. Without any, the code has nothing to react to."""

    steps: Sequence[Step] = ()


Command = Start | Settle | Cancel | UndoCommand


class Lifecycle(Generic[Own]):
    """With `undo`, the run has ended, and only this step is undone."""

    #: Why the run must pause, unless the code still moves.
    departure: str | None = None
    #: Of the delivered stop.
    stop_reason: str | None = None
    delivered: Recorded | None = None
    ending: Ending | None = None
    #: It fails the function, whatever the code does.
    fault: Failure | None = None
    _undoing: Undoing[Own] | None = None
    _has_started = False
    _refusal_count = 0

    def __init__(
        self, replay: Replay[Own], is_code_changed: IsCodeChanged, undo: str | None = None
    ) -> None:
        self.replay = replay
        self._history = replay.history
        self._is_code_changed = is_code_changed
        self._undo = undo
        self._effects = KeptEffects(replay, is_code_changed)
        self._past = ClosedPast(replay, self._effects)
        self._signals = Signals(replay.history)
        self._undoable: dict[str, Own] = {}
        #: Open steps that the code awaits.
        self._awaited: set[Step] = set()
        #: Open steps that a function which has returned waits for.
        self._work: set[Step] = set()
        #: Failures that the code has not seen.
        self._unseen: dict[Step, Failure] = {}
        #: Failures of awaited steps after the code has ended, which `gather` takes without telling.
        self._late: dict[Step, Failure] = {}
        #: Steps that are cancelled without a record.
        self._refused: list[Own] = []

    @property
    def end(self) -> End | None:
        """How the job ends, once the function is over."""
        if self.replay.mismatch:
            return self.replay.mismatch_end
        return self._undoing.end if self._undoing else None

    @property
    def has_seen_failures(self) -> bool:
        """Whether the code goes on, and has awaited each step that has failed."""
        return not (self._unseen or self.ending or self.fault or self.is_ending)

    @property
    def is_ending(self) -> bool:
        """Whether the run only cleans up."""
        steps = self._history.steps
        return bool(self._undo) or STOP in steps or UNWIND in steps or FAILURE in steps

    @property
    def is_failing(self) -> bool:
        """By its records. Earlier releases fail a run for any late failure; a replay must agree."""
        steps = self._history.steps
        return UNWIND in steps or (FAILURE in steps and STOP not in steps)

    @property
    def is_starved(self) -> bool:
        """Whether the code has started, and has no step that could wake it."""
        return self._has_started and not (self.replay.open or self._refused or self._undoing)

    def created(self, step: Own, is_lost: bool = False) -> None:
        """Its name is from `Replay.name_of`. `is_lost`: its branch has lost a race."""
        replay, cursor = self.replay, self.replay.cursor
        has_continued = self.ending and self.ending.kind == "continued"
        if self._undoing or (has_continued and not step.is_cleanup):
            return
        if not step.is_cleanup and (self.stop_reason or is_lost):
            step.cancellation = "race" if is_lost else "stop"
        elif replay.open:
            self._require_unique(replay.open.get(cursor.name_of(step.given, -1)))
        if not replay.claim(step):
            return
        if step.spec.undo:
            self._undoable[step.name] = step
        self._moved(step)
        if step.spec.kind == "signal" and (doubt := self._signals.doubt(step.given)):
            self.misused(misuse(doubt, "doubt"))
        if step.cancellation and step.name not in self._history.steps:
            return self._refused.append(step)
        if step.is_work:
            self._work.add(step)
        self._past.created(step)
        replay.enter(step)

    def awaited(self, step: Step) -> None:
        """The code awaits a step, or reads its result."""
        if step.state != "settled":
            self._awaited.add(step)
        self._unseen.pop(step, None)
        self._late.pop(step, None)
        self._signals.awaited(step, self.replay.turn)

    def unhandled(self, names: Sequence[str]) -> None:
        """The failures of these steps have reached a branch that nothing awaits."""
        self._unseen.update({step: one for step, one in self._late.items() if step.name in names})

    def raced(self, race: Own, losers: Iterable[Own]) -> None:
        """The code has just created `race`, which records the losers."""
        for step in losers:
            if step.state == "settled" or step.name in self.replay.open:
                if step.cancellation != "race":
                    self._signals.lost(step, race)
                self._cancel(step, "race")

    def branch_lost(self, steps: Sequence[Step], race: str) -> None:
        """`steps` are all those of a coroutine that has lost this race."""
        self._signals.read_by_loser(steps, race)

    def ended(self, ending: Ending) -> None:
        """The first ending counts."""
        self.ending = self.ending or ending
        self._moved()
        if ending.kind == "continued" and (doubt := self._signals.doubt()):
            self.misused(misuse(doubt, "doubt"))

    def misused(self, failure: Failure) -> None:
        """The first fault counts."""
        self.fault = self.fault or failure

    def failing(self, failure: Failure) -> None:
        """The code fails. Pauses the run if that may turn a bad deployment or typo into refunds."""
        if self.is_ending:
            return
        if failure.kind == "bug" and (given := correctable_steps(self.replay)):
            self.replay.reject(
                f"The code fails after the result that was given for {', '.join(given)}. "
                f"Retry with the right result, or deploy a fix: {_text_of(failure)}",
                is_steady=True,
            )
            return
        is_suspect = failure.kind == "doubt" or (
            failure.kind == "bug" and bool(self._is_code_changed())
        )
        states = (self._history.of(name).state for name in self._undoable)
        if is_suspect and "succeeded" in states:
            self.replay.reject(
                "The code fails outside of its steps. Deploy a fix, or cancel the run to "
                f"compensate it: {_text_of(failure)}",
                is_steady=True,
            )

    def planned(self, plan: Iterable[PlannedUndo]) -> None:
        """The server has answered `Plan`."""
        if self._undoing:
            self._undoing.planned(plan)

    def next(self) -> Command | None:
        """Call it when the code has come to rest. Returns None if only steps can go on."""
        replay = self.replay
        if replay.mismatch:
            return None
        if self._undoing:
            return self._undoing.next()
        if not self._has_started:
            self._has_started = True
            return Start()
        if self._refused:
            return self._refuse()
        upcoming, missed = replay.upcoming, replay.cursor.first_missed()
        # Waits that a function has left behind are not delivered.
        if upcoming and (upcoming.number < missed.first.number if missed else not self._is_done()):
            return self._deliver(upcoming)
        if (missed or FAILURE in self._history.steps) and self._refuse_unrecorded():
            return self._refuse()
        if self._undo:
            return self._close(Closing({"kind": "stopped"}, PlanRequest(undo=self._undo)))
        instead = "(returns)" if self.ending else "(leaves it out)"
        if failure := self._failure():
            instead = f"(raises: {_text_of(failure)[:150]})"
        self.departure = self._past.departure(instead, has_raised=failure is not None)
        return None if self.departure else self._conclude()

    def intent_of(self, step: Step) -> Intent:
        """For the scheduler."""
        if self._undoing:
            return "start"
        steps = self._history.steps
        if self._undo or FAILURE in steps or self.departure or self.replay.cursor.first_missed():
            return "hold"
        if self._effects.must_wait(step):
            return "hold"
        if not step.cancellation:
            return "hold" if self._signals.losing and step.state == "ready" else "start"
        return "finish" if step.cancellation == "raise" and STOP not in steps else "cancel"

    def _moved(self, step: Step | None = None) -> None:
        self.departure = None
        self._signals.moved(self.replay.turn, step)

    def _require_unique(self, earlier: Step | None) -> None:
        """`earlier` is open under the name of a new step, whose number would depend on timing."""
        if not earlier or earlier.cancellation or earlier.spec.kind in UNORDERED | {"race"}:
            return
        advice = f'Give each its own name, such as f"{earlier.given} {{item.id}}".'
        if earlier.spec.kind in WAITS:
            advice = "Await one step in both places, or use ctx.race, which cancels its losers."
        self.misused(misuse(f"Two steps named {earlier.given} run at the same time. {advice}"))

    def _cancel(self, step: Own, why: Literal["stop", "raise", "race"]) -> None:
        if why == "race" or not step.cancellation:
            step.cancellation = why
        if step.state != "settled":
            self.replay.changed[step.name] = step

    def _refuse_unrecorded(self) -> bool:
        """Without a step that is `removed`, the next one is open at a stop that had refused it.

        Returns whether there are such steps.
        """
        for step in self.replay.unrecorded.values():
            if step.cancellation and step.cancellation != "race":
                self._work.discard(step)
                self._refused.append(step)
        return bool(self._refused)

    def _refuse(self) -> Cancel:
        steps, self._refused = self._refused, []
        for step in steps:
            self.replay.forget(step, "drop")
            self._awaited.discard(step)
        self._refusal_count += 1
        if self._refusal_count < REFUSALS_MAX:
            return Cancel(steps)
        if self.stop_reason:
            self.ended(Ending("returned"))
        return Cancel()

    def _deliver(self, recorded: Recorded) -> Settle | Cancel:
        replay, error = self.replay, recorded.last.error
        step = replay.take()
        is_continued = self.ending is not None and self.ending.kind == "continued"
        is_wanted = step is not None and not step.is_cleanup and not step.cancellation
        # No step could follow the signal any more, so it stays unread for the next generation.
        if is_continued and is_wanted and recorded.kind == "signal":
            return Cancel()
        replay.after, replay.turn, self.delivered = recorded.number, replay.turn + 1, recorded
        self._signals.delivered(step)
        if step is None:
            reason = error.message or "Another branch of the function has failed."
            self.stop_reason = self.stop_reason or reason
            for one in replay.open.values():
                if not one.is_cleanup:
                    self._cancel(one, "stop" if recorded.name == STOP else "raise")
            return Cancel()
        was_awaited, why = step in self._awaited, step.cancellation
        self._work.discard(step)
        self._awaited.discard(step)
        is_fallback = step.spec.fallback and error.code == "signal_timed_out"
        is_done = is_fallback or recorded.state in ("succeeded", "skipped")
        # A stop hides no result: the code may have to release what the step has taken.
        if is_done and (not why or (why != "race" and recorded.kind not in WAITS)):
            return Settle(step, recorded, has_result=True)
        is_leftover = recorded.kind == "workflow" and error.code in LEFTOVER_CODES
        if is_leftover if why else recorded.kind in POSTS:
            self.misused(failure_of_step(step.name, error))
        elif not why and (self.ending or not was_awaited):
            failures = self._late if was_awaited and not self.is_failing else self._unseen
            failures[step] = failure_of_step(step.name, error)
        return Cancel([step]) if why else Settle(step, recorded, has_result=False)

    def _failure(self) -> Failure | None:
        return self.fault or (self.ending.failure if self.ending else None)

    def _is_stopped(self) -> bool:
        return bool(self.stop_reason) or STOP in self._history.steps

    def _is_done(self) -> bool:
        """Whether the function has succeeded."""
        return self.ending is not None and not (
            self._work or self._unseen or self._failure() or self._is_stopped()
        )

    def _conclude(self) -> Command | None:
        replay, ending = self.replay, self.ending
        has_failed = FAILURE in self._history.steps
        if ending and not ending.failure and self._unseen:
            self.misused(next(iter(self._unseen.values())))
        failure = self._failure()
        if failure:
            self.failing(failure)
        elif not (ending and self._is_stopped()):
            if has_failed:
                replay.reject(HAS_FAILED)
            elif ending and self._is_done():
                return self._succeed(ending)
            return None
        if replay.mismatch:
            return None
        if has_failed or not replay.open:
            return self._fail(failure)
        if not self.stop_reason:
            replay.cursor.mark(UNWIND)
        return None

    def _succeed(self, ending: Ending) -> Command | None:
        value = read_marked(ending.json or b"null")
        end = {"kind": ending.kind, "value": value, "unread": list(self._signals.unread)}
        if self._late:
            end["warning"] = LEFT_BEHIND.format(next(iter(self._late)).name)
        # A deployment may have removed a wait.
        if self._signals.doubt() or any(s.kind == "signal" for s in self.replay.cursor.unused()):
            end["isUnsure"] = True
        has_losers = any(step.cancellation == "race" for step in self._undoable.values())
        if has_losers or any(map(self._history.is_in_doubt, self._undoable)):
            end["isUnsettled"] = True
        return self._close(Closing(end, PlanRequest(is_kept=True) if has_losers else None))

    def _fail(self, failure: Failure | None) -> Command | None:
        """Without a `failure`, the function was stopped and has returned."""
        is_own = failure and not (failure.kind == "stop" and STOP in self._history.steps)
        error = failure.error if failure and is_own else None
        causes = list(failure.causes) if failure else []
        last = self.delivered.name if self.delivered and self.delivered.state == "failed" else ""
        summary = {
            "causes": causes,
            "error": error and {"code": error.code, "message": error.message},
            "unread": list(self._signals.unread),
        }
        spec = Spec("failure", Request(to_json("error", summary)), target=(*causes, last)[0])
        return self._close(Closing(error or {"kind": "stopped"}, PlanRequest(), spec))

    def _close(self, closing: Closing) -> Command | None:
        self.replay.close()
        self._undoing = Undoing(self.replay, self._undoable, closing)
        return self._undoing.next()


def _text_of(failure: Failure) -> str:
    """The message of a `KeyError` is only its key."""
    return f"{failure.error.code}: {failure.error.message}"
