"""The rules of `@workflow`: all that happens between its steps.

Whenever no record is left to deliver, it decides whether the code fits the history, whether tasks
must unwind, and whether the function is over.
"""

import asyncio
from collections.abc import Awaitable, Collection, Coroutine
from typing import Any
from weakref import WeakKeyDictionary

from ...warn_once import warn_once
from ..core.history import FAILURE, HALT, SECOND_STOP, STOP, UNWIND, History
from ..core.kept_effects import KeptEffects, shifted_loop
from ..core.lifecycle import HAS_FAILED
from ..core.scheduler import Intent
from ..core.step import ACTIONS, Step
from ..core.undoing import End
from ..failures import is_bug
from ..program import Body, Program, ProgramOptions
from .compensation import Undoing
from .deployment import THREW_AFTER, review_code, review_retry
from .finish import STRICT_ADVICE, fail, succeed, undo_one
from .late_results import LateResults
from .look_ahead import way_out
from .race import race
from .replay import Ending, LegacyBody, LegacyReplay
from .step import LegacyStep
from .unread_signals import pass_on_signal

#: By function and event loop. Attempts are tasks, which only their own loop can await.
_late_results: WeakKeyDictionary[object, WeakKeyDictionary[object, LateResults]]
_late_results = WeakKeyDictionary()
_RAISES = (
    "The code raises outside of its steps, perhaps on a result that older code has recorded. "
    "Deploy a fix, or cancel the run to compensate it:"
)
_UNSTEADY = (
    "Two replays of the code have taken different paths. "
    "Move clocks, random numbers and I/O into steps."
)


class LegacyProgram(Program):
    """`owner` identifies the function."""

    _has_started = False
    _has_warned = False
    _reviewed_version = -1
    _finish: asyncio.Task[End] | None = None
    #: While the code is behind its history: the only steps that may start.
    _added: Collection[str] | None = None
    #: Steps that are known to be clean-up.
    _way_out: Collection[str] = ()
    #: The compensation that has waited for late attempts of its step.
    _cleared: LegacyStep | None = None

    def __init__(
        self,
        history: History,
        body: Body,
        options: ProgramOptions,
        *,
        is_strict: bool,
        owner: object,
    ) -> None:
        self.rules = "strict" if is_strict else "lenient"
        self.options = options
        self._replay = LegacyReplay(history, LegacyBody(body, is_strict, race, options.intercept))
        self._effects = KeptEffects(
            self._replay, lambda name="": options.is_code_changed(name) is not False
        )
        self.loop = self._replay.loop
        of_worker = _late_results.setdefault(owner, WeakKeyDictionary())
        late = of_worker.setdefault(asyncio.get_running_loop(), LateResults())
        self._undoing = Undoing(self._replay, late, options)

    @property
    def replay(self) -> LegacyReplay:
        return self._replay

    @property
    def end(self) -> End | None:
        """How the job ends, once the function is over."""
        if self.replay.mismatch:
            return self.replay.mismatch_end
        return self._finish.result() if self._finish and self._finish.done() else None

    @property
    def is_ending(self) -> bool:
        """Whether the run only cleans up."""
        steps = self.replay.history.steps
        return bool(self.options.undo) or STOP in steps or UNWIND in steps or FAILURE in steps

    def keep_result(self, step: Step, attempt: asyncio.Task[tuple[Any, ...]]) -> None:
        self._undoing.late.add(self._undoing.key_of(step.name), attempt)

    def late_attempts(self) -> Awaitable[object] | None:
        for step in self.replay.changed.values() if self.replay.is_closed else ():
            if step.spec.compensates and not step.spec.is_recovery and step is not self._cleared:
                self._cleared = step
                return self._undoing.late.result_of(self._undoing.key_of(step.spec.compensates))
        return None

    def intent_of(self, step: LegacyStep) -> Intent:
        if not self._admits(step):
            return "hold"
        may_finish = step.may_finish and STOP not in self.replay.history.steps
        goes_on = may_finish or step.cleanup == "presumed"
        # Release 0.2 cancelled such a step, and a function may rely on that. A reaction to the
        # error is meant to finish.
        if may_finish and not step.cleanup:
            warn_once(
                f"A function has raised an error while its step {step.name} is open, and that step "
                "still finishes. To cancel open steps when the function raises, set strict=True in "
                "@workflow, or use @durable."
            )
        return "cancel" if step.is_passed_over or (step.cancellation and not goes_on) else "start"

    def _admits(self, step: LegacyStep) -> bool:
        """Whether a step may start, or get its first record."""
        if self._finish:
            return True
        if step.previous:
            return False
        return self.options.undo is None if self._added is None else step.name in self._added

    def advance(self) -> bool:
        """Does the next thing. Returns False if only steps can go on."""
        replay = self.replay
        if replay.mismatch:
            return False
        if self._finish:
            return replay.deliver_next()
        if not self._has_started:
            self._has_started = True
            replay.start()
            return True
        ending, is_behind = replay.ending, replay.cursor.first_missed()
        # Waits that a function has left behind are not delivered.
        if (is_behind or not ending or not self._has_succeeded(ending)) and replay.deliver_next():
            return True
        if is_behind:
            return self._reviewed_version != replay.version and self._review_code()
        if not self.is_ending and (shifted := shifted_loop(replay)):
            replay.reject(shifted)
            return False
        self._added = None
        if self.options.undo:
            return self._close(undo_one(self._undoing))
        if FAILURE in replay.history.steps and (not ending or self._has_succeeded(ending)):
            replay.reject(HAS_FAILED)
        elif ending and self._conclude(ending):
            return True
        else:
            self._review_steps()
        return False

    def _has_succeeded(self, ending: Ending) -> bool:
        replay = self.replay
        if ending.kind == "raised" or replay.work_count or STOP in replay.history.steps:
            return False
        return replay.hidden_failure() is None

    def _conclude(self, ending: Ending) -> bool:
        replay = self.replay
        has_failed = FAILURE in replay.history.steps
        if self._has_succeeded(ending):
            return self._close(succeed(self._undoing, ending))
        if ending.kind != "raised" and replay.work_count and not has_failed:
            return False
        error = replay.misuse or ending.error
        if error is None:
            error = replay.hidden_failure()
        must_pause = error is not None and self._may_stem_from_deployment(error)
        if not self._close_past(ending, must_pause):
            return False
        if must_pause:
            replay.reject(f"{_RAISES} {error!r}")
        elif has_failed or not replay.open:
            return self._close(fail(self._undoing, ending, error))
        elif not replay.stop_reason:
            replay.cursor.mark(UNWIND)
        return False

    def _close_past(self, ending: Ending, must_pause: bool) -> bool:
        """Notes the step that may have reacted to the error. Returns whether that is committed."""
        history, marker = self.replay.history, THREW_AFTER + ending.last
        if self.is_ending or history.of(ending.last).kind not in ACTIONS:
            return True
        if not must_pause and not ending.is_after_cleanup:
            return True
        self.replay.cursor.mark(marker)
        return marker in history.steps

    def _may_stem_from_deployment(self, error: BaseException) -> bool:
        """Compensating for such an error would turn a bad deployment into refunds."""
        replay = self.replay
        if (
            not self.options.is_code_changed()
            or self.is_ending
            or not (is_bug(error) or replay.misuse)
        ):
            return False
        return any(replay.history.of(step.name).state == "succeeded" for step in replay.undoable)

    def _close(self, finishing: Coroutine[Any, Any, End]) -> bool:
        def start() -> None:
            self._finish = self.replay.loop.create_task(finishing)

        self.replay.loop.run(start)
        return True

    def _review_code(self) -> bool:
        replay = self.replay
        fit = review_code(replay, is_stopped=self.is_ending)
        if isinstance(fit, str):
            if self.options.undo:
                return self._close(undo_one(self._undoing))
            replay.reject(fit)
            return False
        for name in fit.removed:
            replay.cursor.mark(f"(removed) {name}")
        if replay.unrecorded.keys().isdisjoint(fit.added):
            # After a reordering, later records lead to the missed steps.
            if replay.deliver_next(past_missed=True):
                return True
            if replay.cursor.first_missed():
                replay.reject(_UNSTEADY)
        self._reviewed_version, self._added = replay.version, fit.added
        for step in replay.unrecorded.values():
            step.is_added = step.name in fit.added
            can_skip = fit.can_skip and self.is_ending and not step.cleanup
            step.is_passed_over = step.is_added and can_skip
            if step.is_added and not step.is_passed_over and step.name not in replay.history.steps:
                warning = (
                    f"A deployment has added the step {step.name}, which ran although the run was "
                    'past it. To leave it out for such runs, use if ctx.patched("name").'
                )
                step.attached = {**step.attached, "warning": warning}
        return True

    def _review_steps(self) -> None:
        replay = self.replay
        is_retried = replay.history.resets and not self.is_ending
        if is_retried and self._reviewed_version != replay.version:
            self._reviewed_version = replay.version
            if reason := review_retry(replay, self._effects):
                replay.reject(reason)
        while replay.reactions:
            # Before the clean-up that a faulty deployment would cause, such as an unlock.
            step, error = replay.reactions.pop()
            if step.name in replay.unrecorded and self._may_stem_from_deployment(error):
                replay.reject(f"{_RAISES} {error!r}")
        for step in replay.unrecorded.values() if replay.listeners else ():
            if step.previous and step.previous.name not in replay.open:
                previous, step.previous = step.previous, None
                pass_on_signal(replay, step, previous)
        if replay.stop_reason and not replay.body.is_strict and not replay.cursor.marker(HALT):
            self._review_cleanup()

    def _review_cleanup(self) -> None:
        """Tells clean-up from a swallowed stop, in a function that declares neither."""
        replay = self.replay
        undeclared = [step for step in replay.open.values() if step.cleanup == "undeclared"]
        if undeclared and not self._has_warned:
            self._has_warned = True
            warning = f"The function started steps after it was stopped. {STRICT_ADVICE}"
            undeclared[0].attached = {**undeclared[0].attached, "warning": warning}
        must_end = replay.ending or SECOND_STOP in replay.history.steps
        if must_end and any(step.name not in self._way_out for step in undeclared):
            steps = way_out(replay)
            if steps is None:
                replay.cursor.mark(HALT)
            else:
                self._way_out = {step.name for step in undeclared + steps}
