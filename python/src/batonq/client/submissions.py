"""Checks and encodes what a caller submits, for clients and for the outbox."""

from base64 import b64encode
from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Any, NamedTuple

from ..errors import refuse, shown
from ..gen.options import JobOptions, RunOptions
from ..json_text import tagged_json, to_json
from ..options import read_options
from ..secret_text import with_references
from ..tasks import Call, Task
from .api import Payload

if TYPE_CHECKING:
    from .. import Workflow

OBSERVERS: set[Callable[[str], None]] = set()
"""Of frameworks. Each gets the name of a job or run that is sent without an outbox."""


class Submission(NamedTuple):
    """A job or run, with the name of its task or workflow, and options as REST takes them."""

    name: str
    input: Payload
    options: dict[str, Any]


class Key(NamedTuple):
    """Addresses the run that holds a unique key. See docs/messages.md."""

    workflow: "str | Workflow[..., Any]"
    key: str
    start: bool | RunOptions = False
    """True or options: a message starts the run if there is none."""
    input: Any = None
    """The JSON input of that run."""


def announce(name: str) -> None:
    for observer in OBSERVERS:
        observer(name)


def job_of(
    task: Task[..., Any] | str, input: Any, given: Mapping[str, Any], secrets_in_text: bool | None
) -> Submission:
    """Raises `invalid_argument` or `invalid_input`."""
    if isinstance(task, Task):
        secrets_in_text = False if task._takes_only_text else secrets_in_text
        given = {"queue": task.definition().get("queue"), **task.options, **given}
    elif not isinstance(task, str):
        refuse(f"expected a task made by batonq.task or a task's name, got {shown(task)}")
    options = read_options(JobOptions, given)
    if options.get("inputContentType", "application/json").lower() != "application/json":
        if not isinstance(input, bytes):
            refuse(f"input with a content type must be bytes, got {shown(input)}")
        text = b'"%b"' % b64encode(input)
    elif isinstance(input, bytes | bytearray):
        refuse("input must be JSON; to send bytes, set the option input_content_type")
    else:
        text = tagged_json("input", input)
        if isinstance(task, Task):
            task.signature.arguments_of(with_references(text, secrets_in_text=True))
        text = with_references(text, secrets_in_text)
    payload = Payload("input", text, "idempotencyKey" in options, names_secrets=True)
    return Submission(task if isinstance(task, str) else task.name, payload, options)


def job_of_call(call: object, secrets_in_text: bool | None) -> Submission:
    if not isinstance(call, Call):
        refuse(f"expected the result of task.prepare(...), got {shown(call)}")
    return job_of(call.task, call.input, call.options, secrets_in_text)


def run_of(
    workflow: "Workflow[..., Any] | str", input: Any, given: Mapping[str, Any]
) -> Submission:
    """Raises `invalid_argument` or `invalid_input`."""
    name, text = workflow_name(workflow), to_json("input", input)
    if not isinstance(workflow, str):
        workflow.signature.arguments_of(text)
        given = {**workflow.options, **given}
    options = read_options(RunOptions, given)
    return Submission(name, Payload("input", text, "idempotencyKey" in options), options)


def start_of(to: Key) -> Submission | None:
    """The run that a message to this key may start."""
    if to.start is False:
        return None
    return run_of(to.workflow, to.input, {} if to.start is True else to.start)


def workflow_name(workflow: "Workflow[..., Any] | str") -> str:
    if isinstance(workflow, str):
        return workflow
    if isinstance(workflow, Task) or not hasattr(workflow, "definition"):
        refuse(f"expected a workflow or its name, got {shown(workflow)}")
    return workflow.name
