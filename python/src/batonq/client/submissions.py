"""Checks and encodes what a caller submits, for clients and for the outbox."""

from base64 import b64encode
from collections.abc import Mapping
from typing import Any, Literal, NamedTuple

from ..definitions import DEFINED, Call, TaskDefinition, WorkflowDefinition
from ..errors import refuse, shown
from ..gen.options import JobOptions, RunOptions
from ..json_text import tagged_json, to_json
from ..middleware import PendingJob
from ..options import read_options, with_unique_scope
from ..secret_text import with_escapes, with_references, without_given_secrets
from ..typed.shape import EXACT_TAG
from ..warn_once import warn_once
from .api import Payload
from .settings import Settings

ENTRY_NAME = "*app event"
"""In the outbox, an event is a run of this name, which no workflow can have."""
_TAGS_MAX = 16


class Submission(NamedTuple):
    """A job or run, with the name of its task or workflow, and options as REST takes them."""

    name: str
    input: Payload
    options: dict[str, Any]


class Key(NamedTuple):
    """Addresses the run that holds a unique key. See docs/messages.md."""

    workflow: str | WorkflowDefinition[Any]
    key: str
    start: bool | RunOptions = False
    """If True or options, a message starts the run when no run holds the key."""
    input: Any = None
    """The JSON input of that run."""


def ask_for_exact_result(task: str, options: dict[str, Any], *, is_read: bool = True) -> None:
    """Adds `EXACT_TAG`, which asks the worker to preserve the types in the job's result.

    If the job has too many tags to add it, raises `invalid_argument`, unless `is_read` is false.
    """
    given = options.get("tags", ())
    wanted = [*given] if EXACT_TAG in given else [*given, EXACT_TAG]
    if len(wanted) > _TAGS_MAX and is_read:
        refuse(
            f'a job of task "{task}" should have at most {_TAGS_MAX - 1} tags, got '
            f"{len(given)}. Baton needs room for {EXACT_TAG}, or the result may arrive "
            "with other types or fields than the task has returned. Remove a tag."
        )
    options["tags"] = wanted[: max(_TAGS_MAX, len(given))]


def job_of(
    settings: Settings, task: TaskDefinition[Any] | str, input: Any, given: Mapping[str, Any]
) -> Submission:
    """Validates and encodes a job. Raises `invalid_argument` or `invalid_input`."""
    if isinstance(task, TaskDefinition):
        _warn_of_namesakes(task)
        given = {"queue": task._settings.get("queue"), **task.options, **given}
    elif hasattr(task, "definition") and hasattr(task, "name"):
        refuse(f'"{task.name}" is a workflow, not a task. Use runs.start in place of enqueue.')
    elif not isinstance(task, str):
        refuse(f"expected a task made by batonq.task or a task's name, got {shown(task)}")
    name = task if isinstance(task, str) else task.name
    options = read_options(JobOptions, _through_middleware(settings, "job", name, input, given))
    options = with_unique_scope(options)
    if isinstance(task, TaskDefinition) and task.signature.result.is_composed:
        ask_for_exact_result(name, options)
    if options.get("inputContentType", "application/json").lower() != "application/json":
        if not isinstance(input, bytes):
            refuse(f"input with a content type must be bytes, got {shown(input)}")
        text = b'"%b"' % b64encode(input)
    elif isinstance(input, bytes | bytearray):
        refuse("input must be JSON; to send bytes, set the option input_content_type")
    else:
        value = task.signature.json_of(input) if isinstance(task, TaskDefinition) else input
        text = tagged_json("input", value)
        if isinstance(task, TaskDefinition):
            task.signature.arguments_of(with_references(text))
        text = without_given_secrets(text, settings.namespace)
        text = with_references(text) if options.get("fillSecrets") else with_escapes(text)
        if b"${secret." in text:
            # The input is already escaped. Without this option, an outbox would escape it again.
            options["fillSecrets"] = True
    payload = Payload("input", text, "idempotencyKey" in options, names_secrets=True)
    return Submission(name, payload, options)


def job_of_call(settings: Settings, call: object) -> Submission:
    if not isinstance(call, Call):
        refuse(f"expected the result of task.prepare(...), got {shown(call)}")
    return job_of(settings, call.task, call.input, call.options)


def run_of(
    settings: Settings,
    workflow: WorkflowDefinition[Any] | str,
    input: Any,
    given: Mapping[str, Any],
) -> Submission:
    """Validates and encodes a run. Raises `invalid_argument` or `invalid_input`."""
    name = workflow_name(workflow)
    # The outbox stores app events under this name, so untrusted input could emit any event.
    if name == ENTRY_NAME:
        refuse(f'"{name}" is not the name of a workflow; use emit')
    if isinstance(workflow, str):
        text = to_json("input", input)
    else:
        text = to_json("input", workflow.signature.json_of(input))
        workflow.signature.arguments_of(text)
        given = {**workflow.options, **given}
    options = read_options(RunOptions, _through_middleware(settings, "run", name, input, given))
    return Submission(name, Payload("input", text, "idempotencyKey" in options), options)


def start_of(settings: Settings, to: Key) -> Submission | None:
    """The run that a message to this key may start."""
    if to.start is False:
        return None
    return run_of(settings, to.workflow, to.input, {} if to.start is True else to.start)


def _through_middleware(
    settings: Settings, kind: Literal["job", "run"], name: str, input: Any, given: Mapping[str, Any]
) -> Mapping[str, Any]:
    if settings.before_enqueue is None:
        return given
    tags = given.get("tags") or []
    options = {**given, "tags": list(tags) if isinstance(tags, list | tuple) else tags}
    settings.before_enqueue(PendingJob(kind, name, input, options))
    return options


def _warn_of_namesakes(task: TaskDefinition[Any]) -> None:
    if len(defined := DEFINED[task.name]) > 1:
        queue = task._settings.get("queue")
        sources = [at for at, one in list(defined.items()) if one._settings.get("queue") == queue]
        if len(sources) > 1:
            warn_once(
                f'{" and ".join(sorted(sources))} both define "{task.name}", so its jobs can run '
                'either; give one another name, with name="..."'
            )


def workflow_name(workflow: WorkflowDefinition[Any] | str) -> str:
    if isinstance(workflow, str):
        return workflow
    if isinstance(workflow, TaskDefinition):
        refuse(f'"{workflow.name}" is a task, not a workflow. Use enqueue in place of runs.start.')
    if not hasattr(workflow, "definition"):
        refuse(f"expected a workflow or its name, got {shown(workflow)}")
    return workflow.name
