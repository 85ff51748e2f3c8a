"""The course of a durable function from its start to its end: all that happens between its steps.

Whenever no record is left to deliver, it decides whether the code fits the history, whether tasks
must unwind, and whether the function is over.
"""

import asyncio
from collections.abc import Collection, Coroutine
from typing import Any

from .deployment import review_code, review_retry
from .failures import is_bug
from .finish import STRICT_ADVICE, End, fail, succeed, undo_one
from .history import FAILURE, HALT, SECOND_STOP, STOP, UNWIND
from .late_results import LateResults
from .look_ahead import way_out
from .replay import Body, Ending, Replay
from .step import Step
from .unread_signals import pass_on_signal

_HAS_FAILED = "The run has failed and begun its compensations, but the code no longer fails."
_UNSTEADY = (
    "Two replays of the code have taken different paths. "
    "Move clocks, random numbers and I/O into steps."
)


class Course:
    """`is_original`: this process has begun the run. `undo`: only this step is undone."""

    _has_started = False
    _has_warned = False
    _reviewed_version = -1
    _finish: asyncio.Task[End] | None = None
    #: While the code is behind its history: the only steps that may start.
    _added: Collection[str] | None = None
    #: Steps that are known to be clean-up.
    _way_out: Collection[str] = ()

    def __init__(
        self,
        body: Body,
        key_prefix: str,
        late: LateResults,
        *,
        is_original: bool,
        code_version: str | None,
        undo: str | None,
    ) -> None:
        self.replay = Replay(body)
        self.late = late
        self.undo = undo
        self._key_prefix = key_prefix
        self._is_original = is_original
        self._code_version = code_version

    @property
    def _is_code_changed(self) -> bool | None:
        """Whether other code has made some of the records; None if they have no version."""
        versions = self.replay.history.code_versions
        if self._code_version is None:
            return not self._is_original
        if not versions:
            return False if self._is_original else None
        return versions != {self._code_version}

    @property
    def end(self) -> End | None:
        """How the job ends, once the function is over."""
        if self.replay.mismatch:
            return {"kind": "mismatch", "value": self.replay.mismatch}
        return self._finish.result() if self._finish and self._finish.done() else None

    @property
    def is_ending(self) -> bool:
        """Whether the run only cleans up."""
        steps = self.replay.history.steps
        return bool(self.undo) or STOP in steps or UNWIND in steps or FAILURE in steps

    def key_of(self, name: str) -> str:
        """The idempotency key of a step."""
        reset = self.replay.history.resets.get(name)
        return f"{self._key_prefix}:{reset.round if reset else 0}:{name}"

    def admits(self, step: Step) -> bool:
        """Whether a step may start, or get its first record. Ask when `advance` is done."""
        if self._finish:
            return True
        if step.previous:
            return False
        return self.undo is None if self._added is None else step.name in self._added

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
        ending, is_behind = replay.ending, replay.trail.first_missed()
        # Waits that a function has left behind are not delivered.
        if (is_behind or not ending or not self._has_succeeded(ending)) and replay.deliver_next():
            return True
        if is_behind:
            return self._reviewed_version != replay.version and self._review_code()
        self._added = None
        if self.undo:
            return self._close(undo_one(self))
        if FAILURE in replay.history.steps and (not ending or self._has_succeeded(ending)):
            replay.reject(_HAS_FAILED)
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
            return self._close(succeed(self, ending))
        if ending.kind != "raised" and replay.work_count and not has_failed:
            return False
        error = replay.misuse or ending.error
        if error is None:
            error = replay.hidden_failure()
        if error and self._may_stem_from_deployment(error):
            replay.reject(
                "The code raises outside of its steps, perhaps on a result that older code has "
                f"recorded. Deploy a fix, or cancel the run to compensate it: {error!r}"
            )
        elif has_failed or not replay.open:
            return self._close(fail(self, ending, error))
        elif not replay.stop_reason:
            replay.trail.mark(UNWIND)
        return False

    def _may_stem_from_deployment(self, error: BaseException) -> bool:
        """Compensating for such an error would turn a bad deployment into refunds."""
        replay = self.replay
        if not self._is_code_changed or self.is_ending or not (is_bug(error) or replay.misuse):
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
            if self.undo:
                return self._close(undo_one(self))
            replay.reject(fit)
            return False
        for name in fit.removed:
            replay.trail.mark(f"(removed) {name}")
        if replay.unplaced.keys().isdisjoint(fit.added):
            # After a reordering, later records lead to the missed steps.
            if replay.deliver_next(past_missed=True):
                return True
            if replay.trail.first_missed():
                replay.reject(_UNSTEADY)
        self._reviewed_version, self._added = replay.version, fit.added
        for step in replay.unplaced.values():
            step.is_added = step.name in fit.added
            can_skip = fit.can_skip and self.is_ending and not step.cleanup
            step.is_passed_over = step.is_added and can_skip
        return True

    def _review_steps(self) -> None:
        replay = self.replay
        is_retried = replay.history.resets and not self.is_ending
        if (
            is_retried
            and self._is_code_changed is not False
            and self._reviewed_version != replay.version
        ):
            self._reviewed_version = replay.version
            if reason := review_retry(replay):
                replay.reject(reason)
        for step in replay.unplaced.values() if replay.listeners else ():
            if step.previous and step.previous.name not in replay.open:
                previous, step.previous = step.previous, None
                pass_on_signal(replay, step, previous)
        if replay.stop_reason and not replay.body.is_strict and not replay.trail.marker(HALT):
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
                replay.trail.mark(HALT)
            else:
                self._way_out = {step.name for step in undeclared + steps}
