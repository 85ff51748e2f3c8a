"""The steps that undo a step."""

from dataclasses import replace

from ..errors import Fatal
from ..job_error import message_of
from .core.history import History, Recorded
from .core.step import Code, Spec, Step, UndoCode


def compensation_of(history: History, step: Step, source: Recorded | str) -> Spec:
    """Builds a step's compensation.

    `source` is the step's recorded result, or its idempotency key if it is undone by that key. If
    the compensation's input cannot be built, the result is a step that fails with the reason.
    """
    undo = step.spec.undo
    decode = step.spec.result.of_record
    assert undo is not None
    try:
        given = source if isinstance(source, str) else decode(source.last, step.spec.kind)
        if isinstance(undo, UndoCode):
            return Spec("step", undo.code._replace(args=(given,)), compensates=step.name)
        call = undo.call(undo.input(given))
        # If building the input has raised before this replay, the history has the failing step
        # below under this name. A call in its place would not match that record.
        if history.of(f"{step.name}.compensate").kind != "step":
            return replace(call, compensates=step.name)
        problem = "it has failed before"
    except Exception as error:
        problem = message_of(error)

    async def fail() -> None:
        raise Fatal(f"compensate.input: {problem}", code="invalid_input")

    return Spec("step", Code(fail, is_instant=True), compensates=step.name)


def recovery_of(step: Step) -> Spec:
    """Repeats a step in doubt under its key, to get the result that its compensation needs.

    Inline code gets one attempt, and a called task keeps its own limit. `compensates` names the
    step whose key is used.
    """
    spec = step.spec
    return replace(
        spec,
        work=spec.work._replace(max_attempts=1) if isinstance(spec.work, Code) else spec.work,
        undo=None,
        # A recovery is itself a repeat, so it does not take over `False`, which forbids repeats.
        is_idempotent=spec.is_idempotent or None,
        compensates=step.name,
        is_recovery=True,
    )
