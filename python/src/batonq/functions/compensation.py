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
from .step import Code, Request, Spec, Step, UndoCall, UndoCode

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
    code = recorded.last.error.code
    is_unstorable = recorded.kind == "step" and code in _UNSTORABLE
    was_cut_off = recorded.state in ("", "cancelled") or code == "timed_out" or is_unstorable
    # A step that has raised in all its attempts would most likely raise again.
    if was_cut_off or course.undo or f"{step.name}.recover" in history.steps:
        return await _recover(course, step, undo)
    return None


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
    """Gets the result of a step in doubt: a late one, or from another attempt under its key."""
    work, key = step.spec.work, course.key_of(step.name)

    async def get_result() -> Any:
        assert isinstance(work, Code)
        if late := await course.late.result_of(key):
            return late[0]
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
        # For an operator, the step has its whole time.
        ms = work.timeout_ms and work.timeout_ms + RECOVERY_MS if course.undo else RECOVERY_MS
        run = get_result if isinstance(undo, UndoCode) else use_result
        spec.work = Code(run, max_attempts=1, timeout_ms=ms, limits=work.limits)
        if isinstance(undo, UndoCode):
            spec.result = step.spec.result
    elif isinstance(work, Request) and spec.kind == "task" and not course.undo:
        request = {**json.loads(work.json), "maxAttempts": 1, "deadlineMs": RECOVERY_MS}
        spec.work = work._replace(json=to_json("step", request))
    recovery = step.context.run(course.replay.begin, f"{step.name}.recover", spec)
    try:
        value = await recovery
    except StepFailed as failure:
        if isinstance(work, Code) and isinstance(undo, UndoCode) and failure.code in _UNSTORABLE:
            # No record can hold the result, so the compensation gets it in memory.
            code = undo.code._replace(run=use_result, timeout_ms=ms, limits=work.limits)
            return Spec("step", code)
        return None
    if isinstance(work, Code) and isinstance(undo, UndoCall):
        return undo.call(to_json("input", value))
    return _with_result(course, step, undo, recovery.get_name())
