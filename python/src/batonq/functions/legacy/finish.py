"""What follows the code of a function: its compensations, and the result of its job."""

from __future__ import annotations

import math
from contextlib import suppress
from typing import Any

from ...job_error import job_error
from ...json_text import to_json
from ...marks import read_marked
from ..core.history import FAILURE, HALT, STOP, is_marker
from ..core.step import Spec, Value
from ..core.undoing import End
from ..failures import StepFailed, causes_of, failure_of, is_stop
from .compensation import Undoing, compensate
from .look_ahead import ends_without
from .replay import Ending, LegacyReplay
from .step import LegacyStep
from .unread_signals import unread_waits

STRICT_ADVICE = "Use @workflow(strict=True), so that only steps in ctx.cleanup start after a stop."


async def succeed(undoing: Undoing, ending: Ending) -> End:
    """Undoes the losers of races, and cancelled steps that have taken effect."""
    replay, history = undoing.replay, undoing.replay.history
    left_open = replay.open
    replay.close()
    end = unread_waits(replay, left_open) if replay.listeners else {}
    if ending.kind != "continued":
        end.pop("warning", None)
    losers = [step for step in replay.undoable if step.has_lost and _is_unused(replay, step)]
    await compensate(undoing, losers)
    if losers or any(history.is_in_doubt(step.name) for step in replay.undoable):
        end["isUnsettled"] = True
    pending = (step for step in replay.undoable if step.is_left_pending and not step.has_lost)
    kept = next((step for step in pending if step.is_bypassed), None)
    if kept and history.of(kept.name).state == "succeeded" and ends_without(replay, kept):
        end["warning"] = (
            f"asyncio.wait has left {kept.name} behind, and its effect stays. "
            "Cancel it, or use ctx.race, which undoes its losers."
        )
    return {"kind": ending.kind, **end, "value": read_marked(ending.json or b"null")}


async def fail(undoing: Undoing, ending: Ending, raised: BaseException | None) -> End:
    """Undoes all steps. Without `raised`, the function was stopped and has returned."""
    replay, history = undoing.replay, undoing.replay.history
    reason = replay.leftover or (None if STOP in history.steps and is_stop(raised) else raised)
    error = None if reason is None else failure_of(reason).error
    causes = [one.step for one in causes_of(raised) if isinstance(one, StepFailed)]
    last = ending.last if history.of(ending.last).state == "failed" else ""
    target = causes[0] if causes else last
    summary: dict[str, Any] = {
        "causes": causes + _cut_off(replay, {target, *causes}),
        "error": error and {"code": error.code, "message": error.message},
    }
    left_open = replay.open
    replay.close()
    if FAILURE not in history.steps and (unread := unread_waits(replay, left_open)["unread"]):
        summary["unread"] = unread
    # Under a small limit for results, the record comes back as failed.
    with suppress(StepFailed):
        await replay.begin(
            FAILURE, Spec("failure", Value(to_json("error", summary)), target=target)
        )
    if problem := await compensate(undoing, replay.undoable):
        because = (error or history.of(STOP).last.error).message
        message = f"{problem} The run ended because: {because}"
        return job_error("compensation_failed", message, problem.stack)
    if error:
        return error
    if HALT in history.steps or (ending.was_stopped and raised is None):
        advice = "" if replay.body.is_strict else f" {STRICT_ADVICE}"
        return {"kind": "stopped", "warning": f"The function swallowed the stop.{advice}"}
    return {"kind": "stopped"}


async def undo_one(undoing: Undoing) -> End:
    """Undoes the step that an operator has named."""
    undoing.replay.close()
    if steps := [step for step in undoing.replay.undoable if step.name == undoing.options.undo]:
        await compensate(undoing, steps)
        return {"kind": "stopped"}
    warning = f"Cannot undo {undoing.options.undo}: the code does not reach that step."
    return {"kind": "stopped", "warning": warning}


def _is_unused(replay: LegacyReplay, step: LegacyStep) -> bool:
    is_only_raced = step.cancellation is not None and step.observers <= 1
    return step.loss == "lost" or is_only_raced or ends_without(replay, step)


def _cut_off(replay: LegacyReplay, causes: set[str]) -> list[str]:
    """Further steps that a retry must discard, because it discards why they were cancelled.

    A `TaskGroup` cancels its tasks before the function fails, so no `(unwind)` tells the server.
    """
    names = []
    discarded: set[int] = set()
    # They have succeeded and stay, but the function has reacted as to a cancellation.
    misread: set[int] = set()
    first_undone = math.inf
    for step in sorted(replay.history.steps.values(), key=lambda step: step.number):
        if is_marker(step.name) or step.first.compensates:
            continue
        is_cut_off = replay.cut_off.get(step.name) in discarded
        is_undone = step.first.is_undoable and step.state == "succeeded"
        if is_undone:
            first_undone = min(first_undone, step.number)
        if is_undone or step.name in causes or step.after >= first_undone:
            discarded.add(step.number)
        elif step.after in misread or (is_cut_off and step.state != "succeeded"):
            discarded.add(step.number)
            names.append(step.name)
        elif is_cut_off or step.after in discarded:
            discarded.add(step.number)
            if step.after not in discarded:
                misread.add(step.number)
    return names
