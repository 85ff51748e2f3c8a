"""Decides whether changed code may go on with a run: "Changed code" in docs/protocol.md."""

import json
from collections.abc import Collection
from typing import NamedTuple

from .history import Recorded
from .look_ahead import Anything, look_ahead, look_to_end
from .replay import Replay
from .step import ACTIONS, WAITS, Step

_PATCH = 'Keep the old path for such runs with if ctx.patched("name").'


class Fit(NamedTuple):
    """How changed code gets back to its history."""

    #: Steps that must end before the code reaches recorded ones.
    added: Collection[str]
    #: The code gets there even if they do not run.
    can_skip: bool
    removed: list[str]


def review_code(replay: Replay, *, is_stopped: bool) -> Fit | str:
    """For a replay that has missed recorded steps. A string is the reason of a mismatch."""

    def review(result: Anything | None) -> Fit | str:
        def is_harmless(step: Step) -> bool:
            if step.spec.kind in WAITS:
                return is_stopped and result is None
            # It may be a recorded step, with a new one of the same name before it.
            first = replay.history.steps.get(step.given)
            return first is None or first.is_added

        fork, assumed = look_ahead(
            replay, lambda one: [*filter(is_harmless, _blockers(one))], result
        )
        missed = fork.trail.missed()
        fit = Fit({step.name for step in assumed}, result is None, [step.name for step in missed])
        return fork.mismatch or _objection(fork, missed, assumed) or fit

    plain = review(None)
    return review(Anything()) if isinstance(plain, str) and replay.unplaced else plain


def review_retry(replay: Replay) -> str | None:
    """Objects to a new step in the place of a discarded one whose effect may stay."""
    history, trail = replay.history, replay.trail
    added = {
        step.cause: name
        for name, step in replay.unplaced.items()
        if step.spec.kind in ACTIONS
        and name not in history.resets
        and history.of(step.cause).state in ("", "succeeded")
    }
    if not added:
        return None
    missing = [
        reset
        for name, reset in history.resets.items()
        if reset.target in added and name not in trail.reached and not trail.is_removed(name)
    ]
    if missing:
        fork, _ = look_to_end(replay)
        for reset in missing:
            if reset.name not in fork.trail.reached:
                return _may_repeat(added[reset.target], reset.name)
    return None


def _blockers(fork: Replay) -> list[Step]:
    """The new steps that stand where missed ones began; after a reordering, all in the past."""
    places = {step.after for step in fork.trail.missed() if not step.is_added}
    past = [
        one for one in fork.unplaced.values() if places and one.after <= fork.history.reacted_to
    ]
    return [step for step in past if step.after in places] or past


def _objection(fork: Replay, missed: list[Recorded], assumed: list[Step]) -> str | None:
    blockers = _blockers(fork)[:1]
    added = [step.name for step in assumed + blockers if step.spec.kind in ACTIONS]
    worked = [step.name for step in missed if step.kind in ACTIONS and not step.is_added]
    if added and worked:
        return _may_repeat(added[0], worked[0])
    passed = _passed(fork, missed)
    if name := next((step.name for step in missed if step not in passed), None):
        if fork.ending and fork.ending.error:
            return f"The code raises before the recorded step {name}: {fork.ending.error!r}"
        if blockers:
            return (
                f"The code waits for {blockers[0].name} before the recorded step {name}. {_PATCH}"
            )
        return (
            f"The code {'returns before' if fork.ending else 'skips'} the recorded step {name}. "
            f"{_PATCH} To drop the step, declare removed={json.dumps([name])}."
        )
    for step in missed:
        if step.first.is_undoable and step.state == "succeeded":
            return (
                f"Step {step.name} may have to be undone, but the code no longer has it. {_PATCH}"
            )
    return None


def _passed(fork: Replay, missed: list[Recorded]) -> set[Recorded]:
    """The missed steps that have ended, and with or after which a reached step began."""
    steps = fork.history.steps.values()
    places = {step.after for step in steps if step.name in fork.trail.reached and not step.is_added}
    passed = set()
    for step in (*reversed(missed), *missed):
        if step.is_final and (step.is_added or step.number in places or step.after in places):
            passed.add(step)
            if not step.is_added:
                places |= {step.after, step.number}
    return passed


def _may_repeat(added: str, worked: str) -> str:
    return (
        f"The code starts {added} and does not reach the recorded step {worked}, so it may repeat "
        f"that work. If it is the same step, declare renamed={json.dumps({worked: added})}. "
        f"{_PATCH}"
    )
