"""Undoes the steps of a function that has ended. The server names what is left as unresolved."""

from __future__ import annotations

import json
from collections.abc import Iterable
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from ..errors import Fatal
from ..job_error import message_of
from ..json_text import to_json
from .attempt import current_attempt
from .failures import StepFailed
from .late_results import RECOVERY_MS
from .step import Code, Spec, Step, UndoCall, UndoCode

if TYPE_CHECKING:
    from .course import Course

_UNSTORABLE = ("invalid_result", "payload_too_large")


async def compensate(course: Course, steps: Iterable[Step]) -> StepFailed | None:
    """Undoes steps in the reverse order of their effects, and returns the first failure."""
    replay, history = course.replay, course.replay.history
    problem = None
    for step in sorted(steps, key=lambda step: -history.of(step.name).number):
        name = f"{step.name}.compensate"
        if history.of(name).state in ("succeeded", "skipped"):
            continue
        if spec := await _compensation_of(course, step):
            try:
                await step.context.run(replay.begin, name, replace(spec, compensates=step.name))
                course.late.forget(course.key_of(step.name))
            except StepFailed as failure:
                problem = problem or failure
    return problem


async def _compensation_of(course: Course, step: Step) -> Spec | None:
    history, undo = course.replay.history, step.spec.undo
    recorded = history.of(step.name)
    if undo is None or not (recorded.state == "succeeded" or history.is_in_doubt(step.name)):
        return None
    if isinstance(undo, UndoCode) and undo.is_by_key:
        return Spec("step", undo.code._replace(args=(course.key_of(step.name),)))
    if recorded.state == "succeeded":
        return _with_result(course, step, undo, step.name)
    is_due = _may_recover(course, step) or f"{step.name}.recover" in history.steps
    spec = await _recover(course, step, undo) if is_due else None
    return spec or _unfinished_compensation(course, step)


def _unfinished_compensation(course: Course, step: Step) -> Spec | None:
    """One that has begun must fail rather than be forgotten: a retry would reuse the undone key."""
    history, own = course.replay.history, f"{step.name}.compensate"
    reset = history.resets.get(own)
    is_reset = reset is not None and 0 < history.of(step.name).number < reset.number
    if own not in history.steps and not is_reset:
        return None

    async def fail() -> None:
        advice = "use runs undo, or undo it by hand and skip this step"
        message = f"the result of {step.name} was lost with its worker; {advice}"
        raise Fatal(message, code="result_lost")

    return Spec("step", Code(fail))


def _may_recover(course: Course, step: Step) -> bool:
    """Only an operator can permit a step in doubt to run again."""
    return bool(course.undo) or course.late.may_have(course.key_of(step.name))


def _with_result(course: Course, step: Step, undo: UndoCode | UndoCall, source: str) -> Spec:
    """The compensation for the result that is recorded under `source`."""
    history = course.replay.history
    problem = "it has failed before"
    try:
        result = step.spec.result.decode(history.of(source).last.output)
        if isinstance(undo, UndoCode):
            return Spec("step", undo.code._replace(args=(result,)))
        call = undo.call(undo.input(result))
        if history.of(f"{step.name}.compensate").kind != "step":
            return call
    except Exception as error:
        problem = message_of(error)

    async def fail() -> None:
        raise Fatal(f"compensate.input: {problem}", code="invalid_input")

    return Spec("step", Code(fail))


async def _recover(course: Course, step: Step, undo: UndoCode | UndoCall) -> Spec | None:
    """Gets the result of a step in doubt: a late one, or on request that of another attempt."""
    work, key = step.spec.work, course.key_of(step.name)

    async def get_result() -> Any:
        assert isinstance(work, Code)
        if late := await course.late.result_of(key):
            return late[0]
        if not course.undo:
            raise Fatal("it has ended without a result", code="result_lost")
        attempt = current_attempt.get()
        own_key, attempt.idempotency_key = attempt.idempotency_key, key
        result = await attempt.invoke(work.run, *work.args)
        attempt.idempotency_key = own_key
        return result

    async def use_result() -> Any:
        if isinstance(undo, UndoCall):
            return json.loads(undo.input(await get_result()))
        return await current_attempt.get().invoke(undo.code.run, await get_result())

    spec = Spec(step.spec.kind, work, target=step.spec.target)
    spec.compensates, spec.is_recovery = step.name, True
    if isinstance(work, Code):
        ms = work.timeout_ms and work.timeout_ms + RECOVERY_MS
        limits = work.limits if course.undo else None
        run = get_result if isinstance(undo, UndoCode) else use_result
        spec.work = Code(run, max_attempts=1, timeout_ms=ms, limits=limits)
        if isinstance(undo, UndoCode):
            spec.result = step.spec.result
    recovery = step.context.run(course.replay.begin, f"{step.name}.recover", spec)
    try:
        value = await recovery
    except StepFailed as failure:
        is_unstorable = failure.code in _UNSTORABLE and _may_recover(course, step)
        if isinstance(work, Code) and isinstance(undo, UndoCode) and is_unstorable:
            # No record can hold the result, so the compensation gets it in memory.
            code = undo.code._replace(run=use_result, timeout_ms=ms, limits=limits)
            return Spec("step", code)
        return None
    if isinstance(work, Code) and isinstance(undo, UndoCall):
        return undo.call(to_json("input", value))
    return _with_result(course, step, undo, recovery.get_name())
