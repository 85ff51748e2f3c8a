"""Finds signals that a wait has received and the function has not read, to buffer them again."""

from collections.abc import Container
from typing import Any

from ...gen.wire import ReturnedSignal
from ..core.step import ACTIONS
from .look_ahead import ends_without, look_ahead
from .replay import LegacyReplay
from .step import LegacyStep

_ADVICE = "Cancel the wait, or use ctx.race."


def signal_of(replay: LegacyReplay, step: LegacyStep) -> list[ReturnedSignal]:
    """The signal that a wait holds, if any."""
    recorded = replay.history.of(step.name)
    if not recorded.last.output or step.is_returned:
        return []
    payload = recorded.last.output
    return [ReturnedSignal(name=step.spec.target, payload=payload, arrival=recorded.arrival)]


def pass_on_signal(replay: LegacyReplay, step: LegacyStep, previous: LegacyStep) -> None:
    """Gives a new wait the signal of the one before, if the function has come here without it."""
    returned = signal_of(replay, previous)
    if returned and previous.cancellation:
        step.attached = {"returned": returned}
    elif returned and previous.is_bypassed and previous.observers:
        fork, _ = look_ahead(replay, hidden=previous.name)
        if step.name in fork.cursor.reached and not fork.cursor.first_missed():
            warning = (
                f"The function had left a wait for {step.given} behind, "
                f"so the next wait got its signal too. {_ADVICE}"
            )
            step.attached = {"returned": returned, "warning": warning}


def unread_waits(replay: LegacyReplay, left_open: Container[str]) -> dict[str, Any]:
    """The fields `unread`, `isUnsure` and `warning` of the result of a function that has ended."""
    history = replay.history
    fields: dict[str, Any] = {"unread": []}
    for latest in replay.listeners.values():
        step = latest.previous or latest
        recorded = history.of(step.name)
        if step.is_returned:
            continue
        if step.name in left_open or step.cancellation or not step.observers:
            fields["unread"].append(step.name)
        elif recorded.last.output and step.is_bypassed and ends_without(replay, step):
            # The code of a later step can have read the payload from a variable.
            later = (one.kind for one in history.steps.values() if one.after > recorded.number)
            if step.has_lost or step.is_left_pending or ACTIONS.isdisjoint(later):
                fields["unread"].append(step.name)
            else:
                fields["warning"] = (
                    f"The function received {step.given} in the background, and continued as new "
                    f"without a visible reaction. The signal counts as read. {_ADVICE}"
                )
    if "warning" in fields or _may_miss(replay):
        fields["isUnsure"] = True
    return fields


def _may_miss(replay: LegacyReplay) -> bool:
    if (
        any(not step.observers for step in replay.superseded)
        or any("returned" in step.attached for step in replay.listeners.values())
        # A deployment has removed the wait.
        or any(step.kind == "signal" for step in replay.cursor.unused())
    ):
        return True
    # The wait was part of a `gather` that has not succeeded.
    steps = replay.history.steps.values()
    reacted_to = {replay.after, *(step.after for step in steps)}
    cut_off = {step.after for step in steps if step.state != "succeeded"}
    winners = {step.arrival for step in steps if step.kind == "race"}
    return any(
        step.number not in reacted_to and step.arrival not in winners and step.after in cut_off
        for step in steps
        if step.kind == "signal" and step.last.output
    )
