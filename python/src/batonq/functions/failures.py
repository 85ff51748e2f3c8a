"""The error of a failed step, and how the errors of a function are told apart."""

import asyncio
import builtins
import re

from ..errors import Cancelled

#: Of runs that have ended with unfinished compensations.
LEFTOVER_CODES = frozenset({"compensation_failed", "child_compensation_failed"})

_BUGS = (
    TypeError,
    AttributeError,
    NameError,
    LookupError,
    ImportError,
    SyntaxError,
    RecursionError,
)
# Python 3.10 has no groups.
_GROUP = getattr(builtins, "BaseExceptionGroup", ())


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


def members_of(error: BaseException) -> list[BaseException]:
    """The errors in a group and its subgroups, or else the error itself."""
    members = getattr(error, "exceptions", ()) if isinstance(error, _GROUP) else ()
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


def is_bug(error: BaseException) -> bool:
    """Whether code raises such errors by mistake, as on a result of an older shape."""
    return any(isinstance(one, _BUGS) for one in members_of(error))
