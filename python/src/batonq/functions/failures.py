"""The error of a failed step, and how the errors of a function are told apart."""

import asyncio
import re

from ..errors import Cancelled, Fatal
from ..job_error import error_of, job_error
from .core.failure import LEFTOVER_CODES, Failure
from .core.history import Recorded

_BUGS = (
    TypeError,
    AttributeError,
    NameError,
    LookupError,
    ImportError,
    SyntaxError,
    RecursionError,
)
SHARED_ADVICE = (
    "The function shares a semaphore, lock, event, queue or future, which cannot be replayed. "
    "Do not share them with the code of steps or with other runs: create them inside the function, "
    "or use the option limit of steps and calls."
)


class StepFailed(Exception):
    """A step has failed. It replaces the original error, of which the history keeps only text.

    `code` is that of a `Fatal`, the class name of another error, or one of Baton's codes, such as
    `signal_timed_out`. `stack` is the original traceback.
    """

    def __init__(self, step: str, code: str, message: str, stack: str = "") -> None:
        super().__init__(f"Step {step} failed: {message}")
        # A plain error of JavaScript has its code in its stack.
        own = re.search(r"\n  code: (.*)$", stack.partition("\ncaused by: ")[0])
        self.step = step
        self.code: str = own[1] if own and code == "Error" else code
        self.stack = stack


def error_of_step(recorded: Recorded) -> StepFailed:
    """What a step raises."""
    error = recorded.last.error
    message = error.message if error.code else "It was cancelled."
    failure = StepFailed(recorded.name, error.code or "cancelled", message, error.stack)
    if error.code and (recorded.kind == "step" or recorded.first.is_keyless):
        # Keep the recorded code unchanged. A worker of schema 0121 gave the function that code, and
        # a replay must see the same.
        failure.code = error.code
    return failure


def stalled(stop_reason: str | None) -> Exception:
    """The error for a function that waits, but has no open step that could wake it."""
    message = (
        "The function waits for a lock, event, queue or future that none of its steps can release."
        " If other runs share it, create it inside the function, or use the option limit of steps."
    )
    return Cancelled(stop_reason) if stop_reason else Fatal(message, code="function_stalled")


def failure_of(raised: BaseException) -> Failure:
    """A group has the code and message of its first failure, and the tracebacks of all."""
    first = next((one for one in members_of(raised) if not is_stop(one)), raised)
    own = error_of(first, first.code if isinstance(first, StepFailed) else None)
    stacks = [one.stack for one in causes_of(first) if isinstance(one, StepFailed) and one.stack]
    code = "child_compensation_failed" if own.code in LEFTOVER_CODES else own.code
    error = job_error(code, own.message, "\ncaused by: ".join([error_of(raised).stack, *stacks]))
    causes = [one.step for one in causes_of(raised) if isinstance(one, StepFailed)]
    return Failure(
        error, "stop" if is_stop(raised) else "bug" if is_bug(raised) else "error", causes
    )


def members_of(error: BaseException) -> list[BaseException]:
    """The errors in a group and its subgroups, or else the error itself."""
    members = error.exceptions if isinstance(error, BaseExceptionGroup) else ()
    return [one for member in members for one in members_of(member)] or [error]


def causes_of(error: BaseException | None) -> list[BaseException]:
    """An error and its explicit causes. `__context__` is left out: that error was handled."""
    found: dict[int, BaseException] = {}
    errors = [error]
    for one in errors:
        if one is not None and id(one) not in found:
            found[id(one)] = one
            errors += [one.__cause__, *members_of(one)]
    return list(found.values())


def is_stop(error: BaseException | None) -> bool:
    """Whether a cancellation has caused an error."""
    return any(isinstance(one, Cancelled | asyncio.CancelledError) for one in causes_of(error))


def is_of_other_loop(error: BaseException) -> bool:
    """Whether asyncio has refused a lock or future that belongs to another replay's loop."""
    return any(
        type(one) is RuntimeError and re.search("to a different (event )?loop", str(one))
        for one in causes_of(error)
    )


def is_bug(error: BaseException) -> bool:
    """Whether the error looks like a programming mistake, such as a `TypeError`."""
    return any(isinstance(one, _BUGS) for one in members_of(error))
