"""The steps that undo a step."""

from dataclasses import replace

from ..errors import Fatal
from ..job_error import message_of
from .core.history import History, Recorded
from .core.step import Code, Spec, Step, UndoCode


def compensation_of(history: History, step: Step, source: Recorded | str) -> Spec:
    """Builds a step's compensation. `source` is the recorded result, or the idempotency key."""
    undo, problem = step.spec.undo, "it has failed before"
    decode = step.spec.result.of_record
    assert undo is not None
    try:
        given = source if isinstance(source, str) else decode(source.last, step.spec.kind)
        if isinstance(undo, UndoCode):
            return Spec("step", undo.code._replace(args=(given,)), compensates=step.name)
        call = undo.call(undo.input(given))
        if history.of(f"{step.name}.compensate").kind != "step":
            return replace(call, compensates=step.name)
    except Exception as error:
        problem = message_of(error)

    async def fail() -> None:
        raise Fatal(f"compensate.input: {problem}", code="invalid_input")

    return Spec("step", Code(fail, is_instant=True), compensates=step.name)


def recovery_of(step: Step) -> Spec:
    """One more attempt of a step in doubt, under its key, to get its result."""
    spec = step.spec
    return replace(
        spec,
        work=spec.work._replace(max_attempts=1) if isinstance(spec.work, Code) else spec.work,
        undo=None,
        is_idempotent=spec.is_idempotent or None,
        compensates=step.name,
        is_recovery=True,
    )
