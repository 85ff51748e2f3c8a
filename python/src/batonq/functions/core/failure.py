"""Why a function fails, as data."""

from collections.abc import Sequence
from typing import Literal, NamedTuple

from ...gen.wire import JobError
from ...job_error import job_error

#: The error codes of runs that have ended with unfinished compensations.
LEFTOVER_CODES = frozenset({"compensation_failed", "child_compensation_failed"})


class Failure(NamedTuple):
    """`causes` names the steps whose failures have caused it."""

    error: JobError
    #: `bug`: a mistake in the code. `stop`: the code has only passed a cancellation on. `doubt`: a
    #: signal may be lost, which can also happen in correct code.
    kind: Literal["error", "bug", "stop", "doubt"] = "error"
    causes: Sequence[str] = ()


def misuse(message: str, kind: Literal["bug", "doubt"] = "bug") -> Failure:
    """A wrong use of `ctx` or of asyncio."""
    return Failure(job_error("invalid_argument", message), kind)


def failure_of_step(name: str, error: JobError) -> Failure:
    """The failure of a function that a failed step causes, without the code raising its error."""
    code = "child_compensation_failed" if error.code in LEFTOVER_CODES else error.code
    message = f"Step {name} failed: {error.message if code else 'It was cancelled.'}"
    return Failure(job_error(code or "cancelled", message, error.stack), causes=[name])
