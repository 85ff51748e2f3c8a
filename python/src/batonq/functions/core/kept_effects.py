"""After a repair, the effects that were not undone lie ahead of the function.

A new step that starts before the code has come back to them may be one of them under another name,
and so under another key.
"""

from collections.abc import Iterator
from typing import Any

from .cursor import base_of
from .history import ACCEPTED, FAILURE, STOP, IsCodeChanged, Recorded, is_marker
from .replay import Replay
from .step import ACTIONS, Step


class KeptEffects:
    """Finds the new steps that could repeat one."""

    def __init__(self, replay: Replay[Any], is_code_changed: IsCodeChanged) -> None:
        self._replay = replay
        self._history = replay.history
        self._is_code_changed = is_code_changed
        #: The earliest is last.
        self._ahead: list[Recorded] = []
        self._listed_at = 0

    def displaced_by(self, step: Step) -> Iterator[Recorded]:
        """The effects that a step could repeat."""
        passed = self._history.passed_at(step.after)
        for one in self._unreached() if self._is_new(step) else ():
            # Other results can lead unchanged code past a step. Changed code may have moved it.
            if one.after >= passed or (
                one.state == "succeeded" and self._is_code_changed(one.name)
            ):
                yield one

    def must_wait(self, step: Step) -> bool:
        """Whether it could repeat any."""
        return self._history.last_reset > 0 and any(self.displaced_by(step))

    def dead_end(self) -> tuple[Recorded, Step] | None:
        """A step that must wait, when no other branch is on its way to the effect."""
        if not self._history.last_reset or not any(self._unreached()):
            return None
        steps = self._replay.open.values()
        earlier = (self._history.discarded.get(step.name) for step in steps)
        if any(one and one.state in ("succeeded", "failed") for one in earlier):
            return None
        return next(((one, step) for step in steps for one in self.displaced_by(step)), None)

    def _is_new(self, step: Step) -> bool:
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

    No plan can see this beforehand: a loop that has failed at its first item looks like one step.
    """
    history, steps = replay.history, replay.history.steps
    if STOP in steps or FAILURE in steps:
        return None
    for name, source in history.behind_other_list.items():
        second = f"{base_of(name)}~2"
        is_loop = second in replay.cursor.reached or second in steps or second in history.discarded
        kind = (steps.get(name) or history.discarded[name]).kind
        if is_loop and kind in ACTIONS and ACCEPTED + name not in steps:
            return replay.offer(
                f"Step {source} has returned another list than before the retry, so the key or "
                f"result of {name} may go to another item. Cancel the run, and start one for the "
                "work that is left.\nOnly if the earlier items have kept their positions:",
                f"{base_of(name)}*",
            )
    return None
