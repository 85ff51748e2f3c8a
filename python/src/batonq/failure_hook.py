"""`on_failure` of a task. The hook is a separate task, and each dead job creates a job of it."""

import inspect
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import wraps
from typing import Annotated, Any, Required, TypedDict

from .context import current_job
from .duration import Duration
from .errors import BatonError, refuse, shown
from .gen.options import RetryPolicy
from .options import read_options
from .signature import Signature, signature_of

PREFIX = "on-failure:"
_NAME_CHARACTERS_MAX = 128 - len(PREFIX)
# The cause of a job's death often hits its hook too, such as an outage of the user's database.


@dataclass(frozen=True)
class JobFailure:
    """A dead job, as its failure hook sees it. `current_job()` is the hook's own job."""

    job_id: str
    code: str
    """A code of docs/errors.md, or the name of the handler's exception class."""
    message: str
    input: Any = None
    """The task's arguments by name, or its sole model. None if the annotations refuse them.

    Secrets are not filled in.
    """
    raw_input: Any = None
    """The input as plain JSON."""
    attempt: int = 0
    """The number of the dead job's last attempt, or 0 if the job never started."""
    run_id: str | None = None


class _JobOptions(TypedDict, total=False):
    queue: str
    """Default: the queue of the dead job, on workers with the labels that it required."""
    max_attempts: Annotated[int, 1, 1000]
    """Default: 10."""
    retry: RetryPolicy
    attempt_timeout: Annotated[Duration, 0, 31_536_000_000]


class FailureHookOptions(_JobOptions, total=False):
    """A failure hook with options for its own jobs."""

    run: Required[Callable[[JobFailure], object]]


class HookSignature(Signature):
    """Passes the input on as it is. A hook must also run for an input that its task refuses."""

    def __init__(self) -> None:
        super().__init__(lambda text, /: None)

    def value_of(self, text: bytes, *, predates_upgrade: bool = False) -> Any:
        return text

    def split(self, value: Any) -> tuple[list[Any], dict[str, Any]]:
        return [value], {}

    def _plain_schema(self) -> None:
        return None


def read_hook(
    name: str, function: Callable[..., Any], signature: Signature, given: object
) -> tuple[Callable[..., Any], Any]:
    """The function and options of the task that runs a task's hook. Raises `invalid_argument`."""
    options: Any = dict(given) if isinstance(given, Mapping) else {"run": given}
    hook = options.pop("run", None)
    if not callable(hook) or hasattr(type(hook), "_is_work") or not _takes_one(hook):
        wanted = "a plain function with one parameter, for the JobFailure"
        refuse(f'on_failure of task "{name}" must be {wanted}, got {shown(hook)}')
    if len(name) > _NAME_CHARACTERS_MAX:
        limit = f"at most {_NAME_CHARACTERS_MAX} characters, got {len(name)}"
        refuse(f"the name of a task with on_failure must be {limit}")
    read_options(_JobOptions, options, "on_failure.")

    # The wrappers drop the hook's result, because a non-JSON result would fail a finished hook.
    def blocking(text: bytes, /) -> Any:
        value = hook(_failure_of(signature, text))
        return finish(value) if inspect.isawaitable(value) else None

    async def finish(running: Any) -> None:
        await running

    async def awaiting(text: bytes, /) -> None:
        await hook(_failure_of(signature, text))

    options["name"], options["description"] = PREFIX + name, f"The failure hook of {name}."
    run = awaiting if inspect.iscoroutinefunction(hook) else blocking
    # The hook gets its task's source, by which workers tell apart tasks from different code.
    return wraps(function, updated=())(run), options


def _takes_one(hook: Callable[..., object]) -> bool:
    """Whether the hook accepts one argument. Otherwise it would fail only when a job dies."""
    try:
        signature_of(hook, follow_wrapped=False).bind(None)
    except TypeError:
        return False
    except ValueError:
        pass  # A built-in function may have no signature.
    return True


def _failure_of(signature: Signature, text: bytes) -> JobFailure:
    context: Any = current_job()
    if not context.job.HasField("failure"):
        advice = "do not submit such a job, but redrive the one that Baton has made"
        raise BatonError(
            "invalid_argument", f"the job of a failure hook names no dead job; {advice}"
        )
    told = context.job.failure
    try:
        given = signature.value_of(text, predates_upgrade=context.job.predates_upgrade)
        value = signature.with_defaults(given)
    except Exception as error:
        # This may be why the job has died, so it must not keep the hook from running.
        context.log.warning("the input is not valid, so the hook gets only raw_input: %s", error)
        value = None
    raw = signature.unvalidated(text)
    run_id = told.run_id or None
    return JobFailure(told.job_id, told.code, told.message, value, raw, told.attempt, run_id)
