"""The options of steps and calls, and their conversion to what a replay works with."""

import inspect
import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Annotated, Any, TypedDict

from ..client.submissions import Key, ask_for_exact_result, workflow_name
from ..definitions import Call
from ..duration import Duration
from ..errors import refuse, shown
from ..fatal_errors import FatalErrors, read_fatal
from ..gen.options import CallOptions, RetryPolicy, RunOptions
from ..json_text import tagged_json, to_json
from ..options import read_options
from ..secret_text import with_escapes, with_references
from ..signature import signature_of
from ..tasks import Breaker, Rate, Task, with_breaker
from .core.step import Code, Request, Spec, UndoCall, UndoCode
from .results import UNTYPED, ResultType
from .workflow import RunCall, Workflow

#: Leaves room for a repetition's number and `.compensate` within the server's limit of 200.
_NAME_CHARACTERS_MAX = 160
_RESERVED_NAME = re.compile(r"^\(|(~[0-9]+|\.compensate)$|[\x00-\x1f\x7f-\x9f\ud800-\udfff]")


class StepLimit(TypedDict, total=False):
    """A limit of steps, across all runs. It needs a count, a rate or a breaker."""

    name: str
    key: str | int
    count: int
    rate: Rate
    breaker: Breaker | bool
    permits: int


class StepOptions(TypedDict, total=False):
    """A step's options. Its compensation inherits all but `limits`, `fatal` and `idempotent`."""

    max_attempts: Annotated[int, 1, 1000]
    """Default: 10."""
    retry: RetryPolicy
    timeout: Duration
    """The timeout of each attempt; 0 means none. Default: 1 hour."""
    limits: Sequence[StepLimit]
    fatal: FatalErrors
    """Errors that count like `Fatal`: nothing has happened, and a retry is of no use."""
    idempotent: bool
    """The step may run again under its key. Otherwise, a step with a compensation runs once."""


class Approvers(TypedDict, total=False):
    """Who may decide. By default, all callers that may change the run."""

    names: Sequence[str]
    roles: Sequence[str]


class ApprovalOptions(TypedDict, total=False):
    """`details` is any JSON."""

    title: str
    details: Any
    approvers: Approvers
    timeout: Duration


@dataclass(frozen=True)
class WorkflowName:
    """A workflow to call whose code is elsewhere. A plain string names a task."""

    name: str
    version: int | None = None


Target = Task[..., Any] | Workflow[..., Any] | WorkflowName | str


@dataclass(frozen=True)
class UndoByKey:
    """A compensation that gets its step's idempotency key, and also runs for a step in doubt.

    If the key is unused, it must block its later use: a frozen worker can still act. It returns
    `{"settled": True}` once it has undone the effect or blocked the key.
    """

    code: Callable[[str], object]


@dataclass(frozen=True)
class UndoByCall[R]:
    """A compensation by a task or workflow. `input` makes its JSON input of the step's result."""

    target: Target
    input: Callable[[R], object]


type Compensation[R] = Callable[[R], object] | UndoByKey | UndoByCall[R]


def checked_name(name: object) -> str:
    """The name of a step or signal. Raises `invalid_argument`."""
    if (
        isinstance(name, str)
        and not _RESERVED_NAME.search(name)
        and 0 < _length(name) <= _NAME_CHARACTERS_MAX
    ):
        # A member of a string enum formats differently in each version of Python.
        return str.__str__(name)
    refuse(
        "a step's name must be 1 to 160 printable characters that do not begin with ( "
        f"or end with ~ and a number or .compensate, got {shown(name)}"
    )


def _length(text: str) -> int:
    """The length in UTF-16 code units, which is how the server counts."""
    return len(text) if text.isascii() else len(text.encode("utf-16-le")) // 2


def code_of(run: object, args: tuple[Any, ...], options: Mapping[str, Any]) -> Code:
    """Checks the code and options of a step."""
    if not callable(run):
        if inspect.iscoroutine(run):
            run.close()
        refuse(f'pass a function and its arguments, ctx.step("name", code, 7), got {shown(run)}')
    code = Code(run, args)
    if not options:
        return code
    read = read_options(StepOptions, {**options, "fatal": None})
    max_attempts = read.get("maxAttempts", code.max_attempts)
    for limit in (limits := [with_breaker(one) for one in read.get("limits", ())]):
        if limit.keys().isdisjoint({"count", "rate", "breaker"}):
            refuse("a limit needs a count, a rate or a breaker, got none")
        if "breaker" in limit:
            limit["maxAttempts"] = max_attempts
        if "key" in limit:
            limit["key"] = str(limit["key"])
    return code._replace(
        max_attempts=max_attempts,
        retry=read.get("retry"),
        timeout_ms=read.get("timeoutMs", code.timeout_ms),
        limits=to_json("limits", limits).decode() if limits else None,
        fatal=read_fatal(options.get("fatal")),
    )


def idempotent_of(given: object, *, can_be_in_doubt: bool) -> bool | None:
    """With `can_be_in_doubt`, a step that is not declared idempotent must not run again."""
    if given is None:
        return False if can_be_in_doubt else None
    if not isinstance(given, bool):
        refuse(f"idempotent must be a bool, got {shown(given)}")
    return given


def declared_for(target: object, idempotent: bool | None) -> bool | None:
    """The `idempotent` of a call, or False if its task declares False."""
    if not isinstance(target, Task):
        return idempotent
    of_task = target.options.get("idempotent"), target._settings.get("idempotent")
    return False if False in of_task else idempotent


def undo_of(given: Compensation[Any], like: Code | None = None) -> UndoCode | UndoCall:
    """Checks a compensation when its step is created, before there is any effect to undo."""
    if isinstance(given, UndoByCall) and callable(given.input):
        target, make = given.target, given.input
        call_of(target, b"null", {})
        return UndoCall(
            lambda result: input_of(target, make(result)), lambda text: call_of(target, text, {})
        )
    run = given.code if isinstance(given, UndoByKey) else given
    if not callable(run) or isinstance(run, Task):
        refuse(f"compensate must be a function, UndoByKey or UndoByCall, got {shown(given)}")
    try:
        signature_of(run, follow_wrapped=False).bind(None)
    except TypeError:
        refuse(f"a compensation must take one argument, the result or key, got {shown(run)}")
    except ValueError:
        pass  # Some built-in functions have no signature.
    code = like._replace(run=run, args=(), limits=None, fatal=()) if like else Code(run)
    return UndoCode(code, is_by_key=isinstance(given, UndoByKey))


def undo_of_call(
    given: Compensation[Any], target: object, options: Mapping[str, Any]
) -> UndoCode | UndoCall:
    """The compensation of a call. Its code needs only the call's attempt timeout to start.

    No option sets the timeout of that code. With the default of an hour, it would never start on a
    worker with a deadline.
    """
    of_task, bound = (target._settings, target.options) if isinstance(target, Task) else ({}, {})
    timeout = {**bound, **options}.get("attempt_timeout")
    read = {**of_task, **read_options(CallOptions, {"attempt_timeout": timeout})}
    undo = undo_of(given)
    if isinstance(undo, UndoCall):
        return undo
    return UndoCode(undo.code._replace(needed_ms=read.get("attemptTimeoutMs")), undo.is_by_key)


def input_of(target: object, value: object) -> bytes:
    """The input of a call, with tags. It is checked if the code of its target is known."""
    if isinstance(value, Call | RunCall):
        return tagged_json("input", value.input)
    if not isinstance(target, Task | Workflow):
        return tagged_json("input", value)
    text = tagged_json("input", target.signature.json_of(value))
    target.signature.arguments_of(with_references(text))
    return text


def call_of(
    target: object,
    text: bytes,
    options: Mapping[str, Any],
    *,
    fills_secrets: bool = False,
    is_read: bool = False,
    idempotent: bool | None = None,
    key_on_failure: str | None = None,
) -> Spec:
    """The call of a task or workflow with this input. `is_read` is false for a compensation."""
    if key_on_failure not in (None, "release", "keep"):
        refuse(f"key_on_failure must be release or keep, got {shown(key_on_failure)}")
    if isinstance(target, Task | Workflow):
        options = {**target.options, **options}
    if isinstance(target, Task | str):
        kind, name = "task", target if isinstance(target, str) else target.name
        rest = {option: value for option, value in options.items() if option != "idempotent"}
        request = read_options(CallOptions, rest)
        if declared_for(target, idempotent) is False:
            request["idempotent"] = False
        if isinstance(target, Task) and (
            target.signature.result.is_composed or _keeps_untyped(target)
        ):
            ask_for_exact_result(name, request, is_read=is_read)
    elif isinstance(target, Workflow | WorkflowName):
        kind, name = "workflow", target.name
        for option in sorted(options.keys() - {"version"}):
            refuse(f"the call of a workflow has no option {option}")
        version = target.version if isinstance(target, WorkflowName) else options.get("version")
        request = {} if version is None else {"workflowVersion": version}
    else:
        refuse(
            f"call needs a task, a workflow, a task's name or a WorkflowName, got {shown(target)}"
        )
    if key_on_failure:
        request["keyOnFailure"] = key_on_failure
    head = to_json("step", {**request, kind: checked_name(name)})
    plain = with_references(text)
    if kind == "task" and plain != text and not fills_secrets:
        # The server fills all references of an input or none, so the other text is escaped.
        plain, fills_secrets = with_escapes(text), True
    work = Request(b'%b,"input":%b}' % (head[:-1], plain), fills_secrets)
    return Spec(kind, work, target=name)


def _keeps_untyped(task: Task[..., Any]) -> bool:
    """Whether the result is untyped, so that a Decimal would reach the function as text."""
    return not task.signature.result.nodes()


def result_of_target(target: object) -> ResultType:
    """The result type that the return annotation of a task or workflow declares."""
    return ResultType(target.signature.result) if isinstance(target, Task | Workflow) else UNTYPED


def address_of(to: object) -> dict[str, Any]:
    """The fields of a request that name another run."""
    if isinstance(to, str):
        return {"runId": to}
    if not isinstance(to, Key) or not isinstance(to.key, str):
        refuse(f"an address must be the id of a run, or a Key with a text, got {shown(to)}")
    address: dict[str, Any] = {"workflow": workflow_name(to.workflow), "key": to.key}
    if to.start is not False:
        options = read_options(RunOptions, {} if to.start is True else to.start)
        known = to.workflow
        input = to.input if isinstance(known, str) else known.signature.json_of(to.input)
        address["start"] = {**options, "input": input}
    return address
