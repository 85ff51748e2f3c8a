"""Undoes the steps of a function that has ended. The server names what is left as unresolved."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from typing import Any, NamedTuple

from ...errors import Fatal
from ...json_text import to_json
from ...marks import read_marked
from ..attempt import current_attempt
from ..compensation import compensation_of
from ..core.step import Code, Spec, UndoCall, UndoCode
from ..failures import StepFailed
from ..program import ProgramOptions
from .late_results import RECOVERY_MS, LateResults
from .replay import LegacyReplay
from .step import LegacyStep

_UNSTORABLE = ("invalid_result", "payload_too_large")


class Undoing(NamedTuple):
    """What the end of a function needs."""

    replay: LegacyReplay
    late: LateResults
    options: ProgramOptions

    def key_of(self, name: str) -> str:
        """The idempotency key of a step."""
        return self.options.key_of(self.replay.history, name)


async def compensate(undoing: Undoing, steps: Iterable[LegacyStep]) -> StepFailed | None:
    """Undoes steps in the reverse order of their effects, and returns the first failure."""
    replay, history = undoing.replay, undoing.replay.history
    problem = None
    for step in sorted(steps, key=lambda step: -history.of(step.name).number):
        name = f"{step.name}.compensate"
        if history.of(name).state in ("succeeded", "skipped"):
            continue
        if spec := await _compensation_of(undoing, step):
            try:
                await step.context.run(replay.begin, name, replace(spec, compensates=step.name))
                undoing.late.forget(undoing.key_of(step.name))
            except StepFailed as failure:
                problem = problem or failure
    return problem


async def _compensation_of(undoing: Undoing, step: LegacyStep) -> Spec | None:
    history, undo = undoing.replay.history, step.spec.undo
    recorded = history.of(step.name)
    if undo is None or not (recorded.state == "succeeded" or history.is_in_doubt(step.name)):
        return None
    if isinstance(undo, UndoCode) and undo.is_by_key:
        return Spec("step", undo.code._replace(args=(undoing.key_of(step.name),)))
    if recorded.state == "succeeded":
        return compensation_of(history, step, recorded)
    is_due = _may_recover(undoing, step) or f"{step.name}.recover" in history.steps
    spec = await _recover(undoing, step, undo) if is_due else None
    return spec or _unfinished_compensation(undoing, step)


def _unfinished_compensation(undoing: Undoing, step: LegacyStep) -> Spec | None:
    """One that has begun must fail rather than be forgotten: a retry would reuse the undone key."""
    history, own = undoing.replay.history, f"{step.name}.compensate"
    reset = history.resets.get(own)
    is_reset = reset is not None and 0 < history.of(step.name).number < reset.number
    if own not in history.steps and not is_reset:
        return None

    async def fail() -> None:
        advice = "use runs undo, or undo it by hand and skip this step"
        message = f"the result of {step.name} was lost with its worker; {advice}"
        raise Fatal(message, code="result_lost")

    return Spec("step", Code(fail, is_instant=True))


def _may_repeat(undoing: Undoing, step: LegacyStep) -> bool:
    """Only an operator or `idempotent` permits a step in doubt to run again."""
    # Only the record knows what a task that is called by name declares.
    recorded = undoing.replay.history.of(step.name)
    is_at_most_once = step.spec.kind == "task" and recorded.is_idempotent is False
    return bool(undoing.options.undo or (step.spec.is_idempotent and not is_at_most_once))


def _may_recover(undoing: Undoing, step: LegacyStep) -> bool:
    return _may_repeat(undoing, step) or undoing.late.may_have(undoing.key_of(step.name))


async def _recover(undoing: Undoing, step: LegacyStep, undo: UndoCode | UndoCall) -> Spec | None:
    """Gets the result of a step in doubt: a late one, or else that of another attempt."""
    work, key = step.spec.work, undoing.key_of(step.name)

    async def get_result() -> Any:
        assert isinstance(work, Code)
        if late := await undoing.late.result_of(key):
            return late[0]
        if not _may_repeat(undoing, step):
            raise Fatal("it has ended without a result", code="result_lost")
        attempt = current_attempt.get()
        own_key, attempt.idempotency_key = attempt.idempotency_key, key
        result = await attempt.invoke(work.run, *work.args)
        attempt.idempotency_key = own_key
        return result

    async def use_result() -> Any:
        if isinstance(undo, UndoCall):
            return read_marked(undo.input(await get_result()))
        return await current_attempt.get().invoke(undo.code.run, await get_result())

    spec = Spec(step.spec.kind, work, target=step.spec.target)
    spec.compensates, spec.is_recovery = step.name, True
    if isinstance(work, Code):
        ms = work.timeout_ms and work.timeout_ms + RECOVERY_MS
        limits = work.limits if _may_repeat(undoing, step) else None
        run = get_result if isinstance(undo, UndoCode) else use_result
        spec.work = Code(run, max_attempts=1, timeout_ms=ms, limits=limits)
        if isinstance(undo, UndoCode):
            spec.result = step.spec.result
    recovery = step.context.run(undoing.replay.begin, f"{step.name}.recover", spec)
    try:
        value = await recovery
    except StepFailed as failure:
        is_unstorable = failure.code in _UNSTORABLE and _may_recover(undoing, step)
        if isinstance(work, Code) and isinstance(undo, UndoCode) and is_unstorable:
            # No record can hold the result, so the compensation gets it in memory.
            code = undo.code._replace(run=use_result, timeout_ms=ms, limits=limits)
            return Spec("step", code)
        return None
    if isinstance(work, Code) and isinstance(undo, UndoCall):
        return undo.call(to_json("input", value))
    return compensation_of(
        undoing.replay.history, step, undoing.replay.history.of(recovery.get_name())
    )
