"""The rules of `@durable`, as a synchronous state machine.

It decides which record the code gets next, whether open steps may start, and how the function ends:
with success, with a pause, or with a failure or stop and the compensations.

durable_program.py reports what the code does (`created`, `awaited`, `raced`, `ended`), and carries
out the commands of `next`. This module never runs that code. The cases of
test/conformance/core-cases.yaml specify it.
"""

from collections.abc import Iterable, Sequence
from typing import Literal, NamedTuple

from ...gen.wire import PlannedUndo, PlanRequest
from ...json_text import to_json
from ...marks import read_marked
from .adoption import NOT_ADOPTED, obstacle_at, obstacle_in
from .closed_past import ClosedPast
from .correctable_steps import correctable_steps
from .failure import LEFTOVER_CODES, Failure, failure_of_step, misuse
from .history import FAILURE, HELD, STOP, UNWIND, IsCodeChanged, Recorded
from .kept_effects import KeptEffects
from .replay import Replay
from .scheduler import Intent
from .signals import Signals
from .step import POSTS, UNORDERED, WAITS, Request, Spec, Step
from .step_failures import StepFailures
from .undoing import Closing, End, UndoCommand, Undoing

#: After a stop, each new step is refused: it raises at once. Code that catches this in a loop would
#: spin for ever, so after this many refusals the steps no longer raise, and a stopped function
#: counts as ended.
REFUSALS_MAX = 10_000
#: How many of the steps that a stop has kept from running are reported. Code that catches each
#: refusal can ask for any number.
_NOT_RUN_MAX = 100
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
    """Makes these steps raise `Cancelled`. With no steps, the code has nothing to react to."""

    steps: Sequence[Step] = ()


Command = Start | Settle | Cancel | UndoCommand


class Lifecycle[Own: Step]:
    """The state machine of one replay.

    With `undo`, the run has ended, and only the step of that name is undone. For `is_older`, see
    `History.is_older`.
    """

    #: How the code departs from the history at the moment. Unlike `Replay.mismatch`, this is
    #: provisional: it is judged again whenever the code creates a step or ends. The run pauses only
    #: if the code does nothing more.
    departure: str | None = None
    #: The message of the first stop that was delivered. None until then.
    stop_reason: str | None = None
    delivered: Recorded | None = None
    ending: Ending | None = None
    #: The first failure that the code cannot catch, such as a misuse of `ctx`. It fails the
    #: function even if that returns.
    fault: Failure | None = None
    _undoing: Undoing[Own] | None = None
    _has_started = False
    _refusal_count = 0
    #: The code that runs now reacts to a stop, as a `finally` or `except` block does.
    _is_unwinding = False

    def __init__(
        self,
        replay: Replay[Own],
        is_code_changed: IsCodeChanged,
        undo: str | None = None,
        *,
        is_older: bool = False,
    ) -> None:
        self.replay = replay
        self._history = replay.history
        self._is_code_changed = is_code_changed
        self._undo = undo
        self._effects = KeptEffects(replay, is_code_changed)
        self._past = ClosedPast(replay, self._effects, is_code_changed)
        self._signals = Signals(replay.history)
        self._undoable: dict[str, Own] = {}
        #: Open steps that the code awaits.
        self._awaited: set[Step] = set()
        #: The open steps that must end before the function can succeed: all but the waits outside
        #: of clean-up.
        self._work: set[Step] = set()
        self._failures = StepFailures()
        #: The refused steps, which the next command cancels. They never start, and get no record.
        self._refused: list[Own] = []
        #: The steps after which the code is unwinding: those that a stop has cancelled, and the
        #: clean-up that followed them.
        self._unwinding: set[Step] = set()
        #: The steps that could not start because the code was unwinding after a stop. The key is
        #: the step's name in the code.
        self._not_run: dict[str, str] = {}
        #: The first step that a stop has refused before the code was unwinding. It is the ordinary
        #: next step, or a step in a `finally` block behind a step that has succeeded in spite of
        #: the stop. The two look the same, so the server only warns of it.
        self._refused_next: str | None = None
        #: The history is of the older form, and the code has yet to reach its end. Nothing may be
        #: recorded meanwhile, see adoption.py.
        self.is_adopting = is_older
        if is_older and (obstacle := obstacle_in(replay.history)):
            replay.reject(obstacle)

    @property
    def end(self) -> End | None:
        """How the job ends, once the function is over."""
        if self.replay.mismatch:
            return self.replay.mismatch_end
        return self._undoing.end if self._undoing else None

    @property
    def has_seen_failures(self) -> bool:
        """Whether the code goes on, and has awaited each step that has failed."""
        return not (self._failures.unseen or self.ending or self.fault or self.is_ending)

    @property
    def is_ending(self) -> bool:
        """Whether the run only cleans up."""
        steps = self._history.steps
        return bool(self._undo) or STOP in steps or UNWIND in steps or FAILURE in steps

    @property
    def is_failing(self) -> bool:
        """Whether the history shows that the function has failed.

        In the stored runs of releases before 0.5, any late failure of a step has failed the run.
        The replay of such a run must fail too, or it would pause as code that no longer fails.
        """
        steps = self._history.steps
        return UNWIND in steps or (FAILURE in steps and STOP not in steps)

    @property
    def is_starved(self) -> bool:
        """Whether the code has started, and has no step that could wake it."""
        return self._has_started and not (self.replay.open or self._refused or self._undoing)

    def explained(self, reason: str) -> str:
        """The reason of a pause as operators see it."""
        return NOT_ADOPTED + reason if self.is_adopting else reason

    def created(self, step: Own, is_lost: bool = False) -> None:
        """The code has created a step, with a name from `Replay.name_of`.

        `is_lost` says that the step is in a branch that has lost its race.
        """
        replay, cursor = self.replay, self.replay.cursor
        has_continued = self.ending and self.ending.kind == "continued"
        # Branches can go on running after the function is over. Their steps are ignored: they never
        # start and never settle.
        if self._undoing or (has_continued and not step.is_cleanup):
            return
        if not step.is_cleanup and (self.stop_reason or is_lost):
            step.cancellation = "race" if is_lost else "stop"
        elif replay.open:
            self._require_unique(replay.open.get(cursor.name_of(step.given, -1)))
        if not replay.claim(step):
            return
        # An operator's undo only looks for a compensation, and reuses no result.
        if self._history.last_reset and HELD + step.name in self._history.steps and not self._undo:
            return replay.reject(replay.offer(f"Step {step.name} is held.", HELD + step.name))
        if self.is_adopting and (obstacle := obstacle_at(self._history, step)):
            return replay.reject(obstacle)
        if self._is_unwinding:
            self._asked_while_unwinding(step)
        elif step.cancellation == "stop" and step.name not in self._history.steps:
            self._refused_next = self._refused_next or step.name
        if step.spec.undo:
            self._undoable[step.name] = step
        self._moved(step)
        if step.spec.kind == "signal" and (doubt := self._signals.doubt(step.given)):
            self.misused(misuse(doubt, "doubt"))
        # An unwanted step that has a record was started by an earlier execution, so it is opened,
        # and its real end is delivered. If it were refused, the code would get `Cancelled` for a
        # step that may have succeeded, and would not release what that step has acquired.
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
        elif step in self._unwinding:
            self.unwinds()
        self._failures.awaited(step)
        self._signals.awaited(step, self.replay.turn)

    def unwinds(self) -> None:
        """Notes that the code handles a stop, although no cancelled step has just raised it."""
        self._is_unwinding = True

    def unhandled(self, names: Sequence[str]) -> None:
        """The failures of these steps have reached a branch that nothing awaits so far."""
        self._failures.unhandled(names, self.ending is not None and self._history.fails_unhandled)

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
        """Notes how the code has ended. Only the first ending counts."""
        self.ending = self.ending or ending
        self._moved()
        if ending.kind == "continued" and (doubt := self._signals.doubt()):
            self.misused(misuse(doubt, "doubt"))

    def misused(self, failure: Failure) -> None:
        """Notes a failure that the code cannot catch. Only the first one counts."""
        self.fault = self.fault or failure

    def failing(self, failure: Failure) -> None:
        """The code fails.

        This pauses the run if the cause may be a bad deployment, or a typo in a result that an
        operator has given: a failure runs the compensations, which would turn that mistake into
        refunds.
        """
        if self.is_ending:
            return
        if failure.kind == "bug" and (given := correctable_steps(self.replay)):
            self.replay.reject(
                f"The code fails after the result that was given for {', '.join(given)}. "
                f"Retry with the right result, or deploy a fix: {_text_of(failure)}",
                is_steady=True,
            )
            return
        # A signal that may be lost (`doubt`) is a reason to pause in any code. A programming error
        # (`bug`) is one only in changed code, which a rollback can mend. Either pauses the run only
        # if a step with a compensation has succeeded, so that failing would undo real work.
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
        """The next command, or None if the function has ended or must wait.

        Call it only when the code has reacted to the previous command, and waits again.
        """
        command = self._next()
        if isinstance(command, Settle):
            self._is_unwinding = command.step in self._unwinding
        elif isinstance(command, Cancel) and command.steps:
            self._unwinding.update(one for one in command.steps if one.cancellation != "race")
            self._is_unwinding = not self._unwinding.isdisjoint(command.steps)
        return command

    def _next(self) -> Command | None:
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
        # No record is delivered that is later than the first record of a missed step: unchanged
        # code would have created that step by now. Only this catches reordered steps. Suppose that
        # a run has recorded `charge` and then `check`, and that a deployment swaps them. Given the
        # result of `check`, the code would create `charge`. Nothing would be missed, and the run
        # would go on as if it had checked first.
        # Once the function has succeeded, the waits that it has left open get no record. Their
        # signals stay unread.
        if upcoming and (upcoming.number < missed.first.number if missed else not self._is_done()):
            return self._deliver(upcoming)
        if (missed or FAILURE in self._history.steps) and self._refuse_unrecorded():
            return self._refuse()
        # For an operator's undo, the replay only had to find the step's compensation. The function
        # itself must not go on.
        if self._undo and not self.is_adopting:
            return self._close_for_undo(self._undo)
        instead = "(returns)" if self.ending else "(leaves it out)"
        if failure := self._failure():
            instead = f"(raises: {_text_of(failure)[:150]})"
        self.departure = self._past.departure(instead, has_raised=failure is not None)
        if self.departure or not self._adopts():
            return None
        return self._close_for_undo(self._undo) if self._undo else self._conclude()

    def intent_of(self, step: Step) -> Intent:
        """Tells the scheduler what to do with an open step."""
        if self._undoing:
            return "start"
        steps = self._history.steps
        # No step may start in a run that has begun its compensations, or while the code does not
        # fit the history. In the second case, the step could be a recorded one under another name,
        # and would repeat its effect under a new key.
        if self._undo or FAILURE in steps or self.departure or self.replay.cursor.first_missed():
            return "hold"
        if self._effects.must_wait(step):
            return "hold"
        # While a signal may be on its way back from the loser of a race, no step starts. A new wait
        # could otherwise get a later signal first.
        if not step.cancellation:
            return "hold" if self._signals.losing and step.state == "ready" else "start"
        # When another branch has raised, begun work may finish, so that it has a result for its
        # compensation. A stop from outside aborts it.
        return "finish" if step.cancellation == "raise" and STOP not in steps else "cancel"

    def _close_for_undo(self, name: str) -> Command | None:
        return self._close(Closing({"kind": "stopped"}, PlanRequest(undo=name)))

    def _adopts(self) -> bool:
        """Ends an adoption, once the code has reached every record. False if the run pauses.

        A bug or a misuse of `ctx` pauses the run. It can be something that only the older form
        allows, such as `asyncio.wait` over a signal, and failing would compensate a healthy run.
        """
        failure = self._failure()
        if self.is_adopting and failure and (self.fault or failure.kind == "bug"):
            self.replay.reject(f"The code fails outside of its steps: {_text_of(failure)}")
            return False
        self.is_adopting = False
        return True

    def _asked_while_unwinding(self, step: Own) -> None:
        """Notes a refused step of a plain `finally` block, whose work is left to a person.

        The ordinary next step of a stopped function is not reported, because it follows a result
        and no `Cancelled`.
        """
        if step.is_cleanup:
            self._unwinding.add(step)
        is_refused = step.cancellation == "stop" and step.name not in self._history.steps
        if is_refused and len(self._not_run) < _NOT_RUN_MAX:
            self._not_run.setdefault(step.given, step.name)

    def _moved(self, step: Step | None = None) -> None:
        self.departure = None
        self._signals.moved(self.replay.turn, step)

    def _require_unique(self, earlier: Step | None) -> None:
        """Fails the function if two steps of one name are open together.

        Their numbers would depend on timing, so in a replay each could get the other's result and
        key.
        """
        if not earlier or earlier.cancellation or earlier.spec.kind in UNORDERED | {"race"}:
            return
        advice = f'Give each its own name, such as f"{earlier.given} {{item.id}}".'
        if earlier.spec.kind in WAITS:
            advice = "Await one step in both places, or use ctx.race, which cancels its losers."
        self.misused(misuse(f"Two steps named {earlier.given} run at the same time. {advice}"))

    def _cancel(self, step: Own, why: Literal["stop", "raise", "race"]) -> None:
        # A lost race overrides other reasons: the loser's result must not reach the code, and its
        # effect must be undone.
        if why == "race" or not step.cancellation:
            step.cancellation = why
        if step.state != "settled":
            self.replay.changed[step.name] = step

    def _refuse_unrecorded(self) -> bool:
        """Refuses the open steps that a stop has cancelled and that have no record.

        Suppose that a stop came during step A, so that the following step B was refused, and that a
        deployment then removes A. In the replay, B is already open when the stop is delivered. It
        would wait for a `cancelled` record, but nothing is recorded while a step is missed or after
        `(failure)`. So the code would never reach its recorded clean-up.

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
        # After `continue_as_new`, no step could act on the signal any more. So it stays unread, and
        # goes to the next generation.
        if is_continued and is_wanted and recorded.kind == "signal":
            return Cancel()
        replay.after, replay.turn, self.delivered = recorded.number, replay.turn + 1, recorded
        self._signals.delivered(step)
        # The record is a stop. The steps that it cancels settle later, each through its own final
        # record.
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
        # A step that has succeeded in spite of a stop gives its result, because the code may have
        # to release what the step has acquired. The losers of races and cancelled waits give none.
        if is_done and (not why or (why != "race" and recorded.kind not in WAITS)):
            return Settle(step, recorded, has_result=True)
        # The code cannot handle two kinds of failure, so they fail the run: that of a reply or a
        # published value, and that of a cancelled child run whose compensations have failed.
        # Otherwise a run whose child has lost a race could succeed, although the child's charge was
        # never refunded.
        is_leftover = recorded.kind == "workflow" and error.code in LEFTOVER_CODES
        if is_leftover if why else recorded.kind in POSTS:
            self.misused(failure_of_step(step.name, error))
        elif not why and (not was_awaited or (self.ending and self.is_failing)):
            self._failures.add(step, failure_of_step(step.name, error), "unseen")
        elif not why:
            failure = failure_of_step(step.name, error)
            self._failures.add(step, failure, "late" if self.ending else "seen")
        return Cancel([step]) if why else Settle(step, recorded, has_result=False)

    def _failure(self) -> Failure | None:
        return self.fault or (self.ending.failure if self.ending else None)

    def _is_stopped(self) -> bool:
        return bool(self.stop_reason) or STOP in self._history.steps

    def _is_done(self) -> bool:
        """Whether the function has succeeded."""
        return self.ending is not None and not (
            self._work or self._failures.unseen or self._failure() or self._is_stopped()
        )

    def _conclude(self) -> Command | None:
        """With nothing left to deliver, lets the function succeed, fail, pause or keep waiting."""
        replay, ending = self.replay, self.ending
        has_failed = FAILURE in self._history.steps
        if ending and not ending.failure and self._failures.unseen:
            self.misused(next(iter(self._failures.unseen.values())))
        failure = self._failure()
        if failure:
            self.failing(failure)
        elif not (ending and self._is_stopped()):
            # Some effects may be undone already. Code that went on would, for example, ship an
            # order whose charge was refunded.
            if has_failed:
                replay.reject(HAS_FAILED)
            elif ending and self._is_done():
                return self._succeed(ending)
            return None
        if replay.mismatch:
            return None
        # Open steps must end before the compensations are planned, or an effect could arrive after
        # them. Unless a stop has cancelled those steps, the marker `(unwind)` does, at the same
        # point in every replay. Once `(failure)` is recorded, no open step is started or cancelled
        # any more (see `intent_of`), so waiting for one would block the remaining compensations.
        if has_failed or not replay.open:
            return self._fail(failure)
        if not self.stop_reason:
            replay.cursor.mark(UNWIND)
        return None

    def _succeed(self, ending: Ending) -> Command | None:
        value = read_marked(ending.json or b"null")
        end = {"kind": ending.kind, "value": value, "unread": list(self._signals.unread)}
        if self._failures.late:
            end["warning"] = LEFT_BEHIND.format(next(iter(self._failures.late)).name)
        # `unread` lacks a wait to whose signal the code has not reacted, and a wait that a
        # deployment has removed. This flag makes the server look for such waits in the history.
        # Without it, their messages would be dropped without a warning.
        is_removed = any(one.kind == "signal" for one in self.replay.cursor.unused())
        if self._signals.doubt() or is_removed or self._has_half_of_waits():
            end["isUnsure"] = True
        has_losers = any(step.cancellation == "race" for step in self._undoable.values())
        # This makes the server read the history and list the unresolved steps, which it usually
        # skips for a run that succeeds. Without it, no operator would learn of a charge that is in
        # doubt, or of a loser whose compensation has failed.
        if has_losers or any(map(self._history.is_in_doubt, self._undoable)):
            end["isUnsettled"] = True
        return self._close(Closing(end, PlanRequest(is_kept=True) if has_losers else None))

    def _has_half_of_waits(self) -> bool:
        """Whether a wait has got its signal beside an open step, as in a `gather` left behind."""
        places = {step.after for step in self.replay.open.values()}
        return bool(places) and any(
            one.kind == "signal" and one.state == "succeeded" and one.after in places
            for one in self._history.steps.values()
        )

    def _fail(self, failure: Failure | None) -> Command | None:
        """Without a `failure`, the function was stopped and has returned."""
        # Code that only re-raises the `Cancelled` of a stop has no failure of its own. The run ends
        # with the reason of the stop.
        is_own = failure and not (failure.kind == "stop" and STOP in self._history.steps)
        error = failure.error if failure and is_own else None
        causes = list(failure.causes) if failure else []
        last = self.delivered.name if self.delivered and self.delivered.state == "failed" else ""
        summary = {
            "causes": causes,
            "error": error and {"code": error.code, "message": error.message},
            "unread": list(self._signals.unread),
            **({"notRun": list(self._not_run.values())} if self._not_run else {}),
            **({"refusedNext": self._refused_next} if self._refused_next else {}),
        }
        spec = Spec("failure", Request(to_json("error", summary)), target=(*causes, last)[0])
        return self._close(Closing(error or {"kind": "stopped"}, PlanRequest(), spec))

    def _close(self, closing: Closing) -> Command | None:
        self.replay.close()
        self._undoing = Undoing(self.replay, self._undoable, closing)
        return self._undoing.next()


def _text_of(failure: Failure) -> str:
    """The error with its code, because the message of a `KeyError` is only its key."""
    return f"{failure.error.code}: {failure.error.message}"
