"""Keeps a repaired run from repeating an effect under another name.

Suppose that `charge` has timed out, an operator retries the run, and a deployment has meanwhile
renamed the step to `pay`. The reset of `charge` keeps its key, but `pay` has another key, and would
charge the card again. The check for missed steps does not see this, because after a repair the code
may rightly take another path.

So this file tracks the effects that lie ahead: discarded steps whose effects may stay, and steps
that are kept ahead. A new step that could be one of them waits. If no branch is on its way to the
effect, the run pauses until the code fits or an operator accepts it.

This applies only once a repair has discarded a step of the run.
"""

from collections.abc import Iterator
from typing import Any

from .cursor import base_of
from .history import ACCEPTED, FAILURE, STOP, IsCodeChanged, Recorded, is_marker
from .replay import Replay
from .step import ACTIONS, Step


class KeptEffects:
    """Finds the new steps that could repeat an effect from before a repair."""

    def __init__(self, replay: Replay[Any], is_code_changed: IsCodeChanged) -> None:
        self._replay = replay
        self._history = replay.history
        self._is_code_changed = is_code_changed
        #: The effects that the code had not reached when they were listed. The earliest is last.
        self._ahead: list[Recorded] = []
        self._listed_at = 0

    def displaced_by(self, step: Step) -> Iterator[Recorded]:
        """The effects that a step could repeat."""
        # `passed` is how far the step's branch has come, in the record numbers from before the
        # repairs. The code counts as changed for an effect if this code version has never run or
        # replayed that step.
        passed = self._history.passed_at(step.after)
        for one in self._unreached() if self._is_new(step) else ():
            # If the step's branch has not gone past the point where the effect was created, the
            # step may be that effect. Beyond that point, new results can have led unchanged code
            # around it, and that is no reason to pause. But changed code may have renamed a
            # succeeded step and moved it further down. Only the second test catches that step,
            # which would otherwise charge again under its new key.
            if one.after >= passed or (
                one.state == "succeeded" and self._is_code_changed(one.name)
            ):
                yield one

    def must_wait(self, step: Step) -> bool:
        """Whether a step must not start yet, because it could repeat an effect that lies ahead."""
        return self._history.last_reset > 0 and any(self.displaced_by(step))

    def dead_end(self) -> tuple[Recorded, Step] | None:
        """A step that must wait, with the effect that it could repeat, if waiting cannot help.

        The run must then pause.
        """
        if not self._history.last_reset or not any(self._unreached()):
            return None
        steps = self._replay.open.values()
        earlier = (self._history.discarded.get(step.name) for step in steps)
        # An open step that repeats a step which had ended before the repair may still lead the code
        # to the effect. Without this return, a retry of parallel branches could pause just because
        # one branch is slower than another.
        if any(one and one.state in ("succeeded", "failed") for one in earlier):
            return None
        return next(((one, step) for step in steps for one in self.displaced_by(step)), None)

    def _is_new(self, step: Step) -> bool:
        """Whether a step outside of clean-up is about to have an effect under an unused name."""
        if (
            step.state != "ready"
            or step.spec.kind not in ACTIONS
            or step.is_cleanup
            or step.cancellation
        ):
            return False
        reset = self._history.resets.get(step.name)
        return not (reset and reset.is_in_doubt) and not any(
            one and one.has_begun
            for one in (self._history.steps.get(step.name), self._history.discarded.get(step.name))
        )

    def _unreached(self) -> Iterator[Recorded]:
        history = self._history
        if self._listed_at != history.last_reset:
            self._listed_at = history.last_reset
            effects = [
                one for name, one in history.discarded.items() if history.resets[name].is_in_doubt
            ]
            effects += (one for one in history.steps.values() if history.is_kept_ahead(one))
            self._ahead = [
                one
                for one in reversed(effects)
                if one.kind in ACTIONS and not one.first.compensates and not is_marker(one.name)
            ]
        while self._ahead and not self._is_ahead(self._ahead[-1]):
            self._ahead.pop()
        return filter(self._is_ahead, reversed(self._ahead))

    def _is_ahead(self, effect: Recorded) -> bool:
        cursor, name = self._replay.cursor, effect.name
        return not (
            name in cursor.reached
            or cursor.is_removed(name)
            or ACCEPTED + name in self._history.steps
        )


def offer_to_accept(replay: Replay[Any], problem: str, effect: Recorded) -> str:
    """The reason of a pause. `problem` ends with a space or a line break."""
    return replay.offer(f"{problem}Only if the new path does not repeat its effect:", effect.name)


def shifted_loop(replay: Replay[Any]) -> str | None:
    """Why the run must pause, if the steps of a loop share a name and its list has changed.

    Such steps are matched by position, so one item would get the key or result of another (see
    `History.behind_other_list`). The server's plan of the repair cannot see this beforehand: a loop
    that has failed at its first item looks like a single step.
    """
    history, steps = replay.history, replay.history.steps
    # A run that is ending starts no further item, and a pause would only block its clean-up.
    if STOP in steps or FAILURE in steps:
        return None
    for name, source in history.behind_other_list.items():
        second = f"{base_of(name)}~2"
        # Only a second step of the name shows a loop, and a loop that has failed at its first item
        # runs that item before it creates the second step. So any step that the code has reached
        # pauses the run.
        is_loop = second in replay.cursor.reached or second in steps or second in history.discarded
        may_shift = is_loop or name in replay.cursor.reached
        kind = (steps.get(name) or history.discarded[name]).kind
        if may_shift and kind in ACTIONS and ACCEPTED + name not in steps:
            return replay.offer(
                f"Step {source} has returned another list than before the retry, so the key or "
                f"result of {name} may go to another item. Cancel the run, and start one for the "
                "work that is left.\nOnly if the earlier items have kept their positions:",
                f"{base_of(name)}*",
            )
    return None
