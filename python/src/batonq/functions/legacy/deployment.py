"""Decides whether changed code may go on with a run: "Changed code" in docs/protocol.md."""

import json
from collections.abc import Collection
from typing import NamedTuple

from ..core.cursor import base_of
from ..core.history import Recorded
from ..core.kept_effects import KeptEffects, offer_to_accept
from ..core.owners import explain_owner
from ..core.step import ACTIONS, WAITS
from .look_ahead import Anything, look_ahead, look_to_end
from .replay import LegacyReplay
from .step import LegacyStep

#: A marker, before the name of a step.
THREW_AFTER = "(threw after) "
_PATCH = 'Keep the old path for such runs with if ctx.patched("name").'


class Fit(NamedTuple):
    """How changed code gets back to its history."""

    #: Steps that must end before the code reaches recorded ones.
    added: Collection[str]
    #: The code gets there even if they do not run.
    can_skip: bool
    removed: list[str]


def review_code(replay: LegacyReplay, *, is_stopped: bool) -> Fit | str:
    """For a replay that has missed recorded steps. A string is the reason of a mismatch."""

    def review(result: Anything | None) -> Fit | str:
        def is_harmless(step: LegacyStep) -> bool:
            if step.spec.kind in WAITS:
                return is_stopped and result is None
            # It may be a recorded step, with a new one of the same name before it.
            first = replay.history.steps.get(step.given)
            return first is None or first.is_added

        fork, assumed = look_ahead(
            replay, lambda one: [*filter(is_harmless, _blockers(one))], result
        )
        missed, added = fork.cursor.missed(), {step.name: None for step in assumed}
        fit = Fit(added, result is None, [step.name for step in missed])
        return fork.mismatch or _objection(fork, missed, assumed) or fit

    plain = review(None)
    fit = review(Anything()) if isinstance(plain, str) and replay.unrecorded else plain
    if isinstance(fit, str) or not fit.added or (is_stopped and fit.can_skip):
        return fit
    added = next(iter(fit.added))
    if added in replay.history.steps or not (reaction := _reaction_to_error(replay)):
        return fit
    return (
        f"The code starts {added} before the recorded step {reaction}, which has reacted to an "
        f"error. {_PATCH}"
    )


def _reaction_to_error(replay: LegacyReplay) -> str | None:
    """A missed step that has followed a failed one, or after which the code has raised."""
    failed = {step.number for step in replay.history.steps.values() if step.state == "failed"}
    for step in replay.cursor.missed():
        has_reacted = step.kind in ACTIONS and step.after in failed
        if has_reacted or replay.cursor.marker(THREW_AFTER + step.name):
            return step.name
    return None


def review_retry(replay: LegacyReplay, effects: KeptEffects) -> str | None:
    """Objects to a new step in the place of a discarded one whose effect may stay."""
    if added := [
        step for step in replay.unrecorded.values() if not step.cleanup and effects.must_wait(step)
    ]:
        fork, _ = look_to_end(replay)
        for step in added:
            for lost in effects.displaced_by(step):
                if lost.name not in fork.cursor.reached:
                    return offer_to_accept(replay, f"{_may_repeat(step.name, lost.name)} ", lost)
    return None


def _blockers(fork: LegacyReplay) -> list[LegacyStep]:
    """The new steps that stand where missed ones began; after a reordering, all in the past."""
    places = {step.after for step in fork.cursor.missed() if not step.is_added}
    past = [
        one for one in fork.unrecorded.values() if places and one.after <= fork.history.reacted_to
    ]
    return [step for step in past if step.after in places] or past


def _objection(fork: LegacyReplay, missed: list[Recorded], assumed: list[LegacyStep]) -> str | None:
    for base in (base_of(step.name) for step in missed):
        if base in fork.owners.moved:
            return explain_owner(base)
    blockers = _blockers(fork)[:1]
    added = [step.name for step in assumed + blockers if step.spec.kind in ACTIONS]
    worked = [step.name for step in missed if step.kind in ACTIONS and not step.is_added]
    # Its made-up result may have led the code away from the recorded steps.
    has_raised = fork.ending and fork.ending.error
    if added and worked and has_raised and any(step.name == added[0] for step in assumed):
        return (
            f"The code starts {added[0]} before the recorded step {worked[0]}, and its path "
            f"depends on the result. {_PATCH} If it only has a new name, declare that in renamed."
        )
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


def _passed(fork: LegacyReplay, missed: list[Recorded]) -> set[Recorded]:
    """The missed steps that have ended, and with or after which a reached step began."""
    steps = fork.history.steps.values()
    places = {
        step.after for step in steps if step.name in fork.cursor.reached and not step.is_added
    }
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
