"""Django's `TaskResult`, from a job or from an entry of the outbox.

The id of a result is that of its job. In a transaction there is no job yet, so it is `outbox-` and
the id of the entry, or a hash of its automatic key. The job gets it as a tag.
"""

import builtins
import json
import re
from importlib import import_module
from typing import Any

from django.tasks.base import Task, TaskError, TaskResult, TaskResultStatus
from django.tasks.exceptions import TaskResultDoesNotExist
from django.utils.module_loading import import_string

from ..client import default_client
from ..client.http.driver import block
from ..client.remote import OUTBOX_PREFIX
from ..client.views import Failure, Job
from ..errors import BatonError
from ..json_text import to_json
from ..secret_text import replace_references
from . import outbox

_ID = rf"({OUTBOX_PREFIX})?(0[\da-f]{{7}}(?:-[\da-f]{{4}}){{3}}-[\da-f]{{12}})"
_OWN_ERROR = "batonq.BatonError"
_STATUSES = {
    "running": TaskResultStatus.RUNNING,
    "succeeded": TaskResultStatus.SUCCESSFUL,
    "dead": TaskResultStatus.FAILED,
    "cancelled": TaskResultStatus.FAILED,
}


def new_result(task: Any, id: str, call: Any, **facts: Any) -> Any:
    """Builds a `TaskResult` from a job's input, in which `args` and `kwargs` may be missing."""
    result: Any = TaskResult(
        task=task,
        id=id,
        status=TaskResultStatus.READY,
        enqueued_at=None,
        started_at=None,
        last_attempted_at=None,
        finished_at=None,
        args=(call or {}).get("args", []),
        kwargs=(call or {}).get("kwargs", {}),
        backend=task.backend,
        errors=[],
        worker_ids=[],
    )
    update(result, **facts)
    return result


def update(result: Any, **facts: Any) -> None:
    """Sets fields of a frozen `TaskResult`, as Django's own backends do."""
    for name, value in facts.items():
        object.__setattr__(result, name, value)


def read_result(alias: str, result_id: str) -> Any:
    parts = re.fullmatch(_ID, str(result_id))
    if parts is None:
        raise TaskResultDoesNotExist(result_id)
    # In this order: an entry is deleted only after its job exists.
    if parts[1] and (entry := outbox.find(parts[2])):
        return _of_entry(alias, result_id, entry)
    try:
        job = default_client().job(outbox.tagged("jobs", result_id) if parts[1] else parts[2]).get()
    except BatonError as error:
        if error.code in ("job_not_found", "namespace_not_found"):
            raise TaskResultDoesNotExist(result_id) from None
        raise
    if job.input is None:
        block(default_client()._api.require_payloads())
    return _of_job(alias, result_id, job)


def _as_given(call: Any) -> Any:
    """Removes the escapes of `${secret.…}` from an entry's input. Encrypted inputs have none."""
    codec = default_client()._api.settings.codec
    if codec is not None and codec.key_id is not None:
        return call
    return json.loads(replace_references(to_json("input", call), lambda one: one[0][len(one[1]) :]))


def _of_entry(alias: str, result_id: str, entry: outbox.Undelivered) -> Any:
    options = json.loads(entry.options)
    task = _task(entry.name, alias, options.get("priority"), options.get("queue"))
    call = block(default_client()._api.parse(entry.input.encode()))
    result = new_result(task, result_id, _as_given(call), enqueued_at=outbox.written_at(entry.id))
    if entry.is_quarantined:
        error = TaskError(exception_class_path=_OWN_ERROR, traceback=entry.error or "")
        update(result, status=TaskResultStatus.FAILED, errors=[error])
    return result


def _of_job(alias: str, result_id: str, job: Job) -> Any:
    starts = [attempt.started_at for attempt in job.attempts if attempt.started_at]
    failures = [attempt.error for attempt in job.attempts if attempt.error]
    if job.state == "cancelled":
        failures.append(Failure("cancelled", job.cancel_reason or "the job was cancelled", None))
    elif job.error and job.error.code not in [failure.code for failure in failures[-1:]]:
        failures.append(job.error)
    return new_result(
        _task(job.task, alias, job.priority, job.queue),
        result_id,
        job.input,
        status=_STATUSES.get(job.state, TaskResultStatus.READY),
        enqueued_at=job.created_at,
        started_at=min(starts, default=job.started_at),
        last_attempted_at=job.started_at or max(starts, default=None),
        finished_at=job.finished_at,
        errors=[_error(failure) for failure in failures],
        worker_ids=[attempt.worker or "" for attempt in job.attempts],
        _return_value=job.result,
    )


def django_task(path: str) -> Any:
    """Returns the Django task at a dotted path, or None.

    A task made by `made = task(function)` is found by the path of the function.
    """
    found = import_string(path)
    members = [found, *vars(import_module(path.rpartition(".")[0])).values()]
    # `isinstance` would evaluate lazy objects.
    return next(
        (it for it in members if issubclass(type(it), Task) and it.module_path == path), None
    )


def _task(name: str, alias: str, priority: int | None, queue: str | None) -> Any:
    try:
        task = django_task(name)
    except ImportError:
        task = None
    if task is None:
        raise TaskResultDoesNotExist(f"{name} is not a task of django.tasks")
    return task.using(backend=alias, priority=priority, queue_name=queue)


def _error(failure: Failure) -> TaskError:
    # The error code is the exception's class name. Its module is only in the traceback.
    paths = re.findall(rf"^([\w.]+\.{re.escape(failure.code)})(?::|$)", failure.stack or "", re.M)
    fallback = f"builtins.{failure.code}" if hasattr(builtins, failure.code) else _OWN_ERROR
    return TaskError(
        exception_class_path=paths[-1] if paths else fallback,
        traceback=failure.stack or f"{failure.code}: {failure.message}",
    )
