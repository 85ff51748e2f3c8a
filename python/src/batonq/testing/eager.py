"""Eager mode: a stand-in for the server that runs each job within its `enqueue`."""

import asyncio
import base64
import inspect
import re
import sys
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextvars import copy_context
from datetime import UTC, datetime
from functools import wraps
from typing import Any, cast

from ..client.api import new_id
from ..client.http.connection import Response
from ..client.http.driver import BlockingDriver
from ..client.http.transport import SUBSTITUTES, Request, Transport
from ..client.jobs import SUBMITTED
from ..context import CURRENT_JOB
from ..definitions import DEFINED
from ..errors import BatonError, refuse
from ..gen import wire
from ..json_text import to_json
from ..marks import read_marked
from ..secret_text import replace_references
from ..tasks import Task
from ..values import escape, open_payload
from ..worker.handler import JSON_TYPES, arguments_of, result_json
from ..worker.outcome import is_refusal, outcome_of_error
from .eager_job import EagerJob

# The default of a server.
_MAX_ATTEMPTS = 10
_JOBS_KEPT_MAX = 10_000
_SNOOZES_MAX = 100
_BYTES_MAX = 100 * 1024 * 1024
_STATES = {"succeeded": "succeeded", "cancelled": "cancelled"}


def eager() -> "_Eager":
    """In this block, `enqueue` runs its task in place, and needs no server.

    Arguments and results are encoded as usual. Retries follow at once; delays and limits do not
    apply. It is also a decorator of functions.
    """
    return _Eager()


class _Eager:
    def __enter__(self) -> None:
        self._answer = _EagerServer().answer
        SUBSTITUTES.append(self._answer)

    def __exit__(self, *_: object) -> None:
        SUBSTITUTES.remove(self._answer)

    def __call__[F: Callable[..., Any]](self, function: F) -> F:
        def blocking(*args: Any, **kwargs: Any) -> Any:
            with eager():
                return function(*args, **kwargs)

        async def awaiting(*args: Any, **kwargs: Any) -> Any:
            with eager():
                return await function(*args, **kwargs)

        is_async = inspect.iscoroutinefunction(function)
        return cast(F, wraps(function)(awaiting if is_async else blocking))


class _EagerServer:
    def __init__(self) -> None:
        self._jobs: dict[str, dict[str, Any]] = {}
        self._by_key: dict[tuple[str, str, str], str] = {}

    async def answer(self, transport: Transport, request: Request) -> Response:
        response = Response()
        response.status = 200
        response.body += escape(to_json("answer", await self._route(transport, request)))
        return response

    async def _route(self, transport: Transport, request: Request) -> Any:
        route = f"{request.method} {request.path.partition('?')[0]}"
        if route in ("POST /jobs", "POST /jobs/bulk"):
            store: Any = None
            body = read_marked(open_payload(request.body, store, transport.settings.codec))
            stored = [await self._submit(transport, one) for one in body.get("jobs", [body])]
            return {"jobs": stored} if "jobs" in body else stored[0]
        if found := re.fullmatch(r"GET /jobs/([\da-f-]{36})(?:/result)?", route):
            if found[1] not in self._jobs:
                raise BatonError("job_not_found", f"eager mode has no job {found[1]}")
            return self._jobs[found[1]]
        if route == "GET /whoami":
            return {"permissions": ["payloads:read"]}
        if route == "GET /values/limits":
            return {"payloadBytesMax": 2 * _BYTES_MAX, "valueBytesMax": _BYTES_MAX}
        refuse(
            f"eager mode only runs tasks, and cannot answer {route}; "
            "use MemoryRun for a durable function, or the fixture baton"
        )

    async def _submit(self, transport: Transport, spec: dict[str, Any]) -> dict[str, Any]:
        task, namespace = _task_named(spec["task"]), transport.settings.namespace
        key = namespace, task.name, spec.get("idempotencyKey", "")
        if key in self._by_key:
            return {"id": self._by_key[key], "isDuplicate": True}
        job = _leased(task, spec)
        if key[-1]:
            self._by_key[key] = job.job_id
        stored = await self._run(transport, task, spec, job)
        if stored["state"] == "dead" and (hook := task._failure_hook):
            same = ("input", "inputContentType", "queue", "priority", "tags")
            own = {"task": hook.name, **{name: spec[name] for name in same if name in spec}}
            told, error = _leased(hook, own), stored["error"]
            told.failure.job_id, told.failure.attempt = job.job_id, job.attempt
            told.failure.code, told.failure.message = error["code"], error["message"]
            await self._run(transport, hook, own, told)
        return {"id": job.job_id, "isDuplicate": False}

    async def _run(
        self, transport: Transport, task: Task[..., Any], spec: dict[str, Any], job: wire.LeasedJob
    ) -> dict[str, Any]:
        """Runs the job until it ends, and returns it as REST shows it."""
        started_at, checkpoint = datetime.now(UTC), b""
        if len(self._jobs) >= _JOBS_KEPT_MAX:
            del self._jobs[next(iter(self._jobs))]
        attempts: list[dict[str, Any]] = []
        stored = self._jobs[job.job_id] = {
            **spec,
            **{"id": job.job_id, "queue": job.queue, "priority": job.priority, "state": "running"},
            **{"attempts": attempts, "maxAttempts": job.max_attempts},
            **{"createdAt": started_at, "startedAt": started_at},
        }
        while True:
            job.attempt += 1
            context = EagerJob(job, transport.settings.namespace, checkpoint)
            stored.update(attempt=job.attempt, failureCount=job.failure_count)
            if isinstance(transport.driver, BlockingDriver):
                outcome = copy_context().run(_attempt, task, context)
            else:
                outcome = await asyncio.create_task(_async_attempt(task, context))
            checkpoint = context.checkpoint
            is_in_doubt = job.is_at_most_once and _leaves_doubt(outcome)
            error = _doubt_of(outcome.error) if is_in_doubt else _error_of(outcome)
            job.failure_count += outcome.kind in ("retry", "failed")
            attempts.append({"attempt": job.attempt, "outcome": outcome.kind, "error": error})
            if outcome.kind == "snoozed" and job.attempt > _SNOOZES_MAX:
                refuse(f"in eager mode, {task.name} has snoozed {_SNOOZES_MAX} times")
            is_retried = outcome.kind == "retry" and job.failure_count < job.max_attempts
            if is_in_doubt or (not is_retried and outcome.kind != "snoozed"):
                break
        stored |= {
            "finishedAt": datetime.now(UTC),
            "state": _STATES.get(outcome.kind, "dead"),
            "failureCount": job.failure_count,
            "result": read_marked(outcome.result or b"null"),
            "progress": context.last_progress,
            "error": error,
        }
        if checkpoint and stored["state"] != "succeeded":
            stored["checkpoint"] = read_marked(checkpoint)
        return stored


def _task_named(name: str) -> Task[..., Any]:
    if isinstance(given := SUBMITTED.get().get(name), Task):
        return given
    defined = list(DEFINED[name].values()) if name in DEFINED else []
    tasks = [one for one in defined if isinstance(one, Task)]
    if len(tasks) != 1:
        refuse(f'eager mode needs one task with the name "{name}", and has {len(tasks)}')
    return tasks[0]


def _leased(task: Task[..., Any], spec: dict[str, Any]) -> wire.LeasedJob:
    content_type = spec.get("inputContentType", "")
    if content_type in JSON_TYPES:
        # Remove the escapes of text that looks like a secret, as a server does.
        text = replace_references(
            to_json("input", spec["input"]), lambda one: one[0][len(one[1]) :]
        )
    else:
        text = base64.b64decode(spec["input"])
    return wire.LeasedJob(
        job_id=new_id(),
        task=task.name,
        queue=spec.get("queue", "default"),
        input=text,
        input_content_type=content_type,
        priority=spec.get("priority", 0),
        max_attempts=spec.get("maxAttempts") or task.definition().get("maxAttempts", _MAX_ATTEMPTS),
        created_at=wire.Timestamp(seconds=int(datetime.now(UTC).timestamp())),
        tags=spec.get("tags"),
        is_at_most_once=False in (spec.get("idempotent"), task.definition().get("idempotent")),
    )


def _attempt(task: Task[..., Any], context: EagerJob) -> wire.Outcome:
    """A `def` runs in the caller's thread, and so in the transaction of a test."""
    try:
        value = _call(task, context)
        return _succeeded(task, context, _wait_for(value) if inspect.isawaitable(value) else value)
    except (Exception, SystemExit) as error:
        return _failed(task, context, error)


async def _async_attempt(task: Task[..., Any], context: EagerJob) -> wire.Outcome:
    if not inspect.iscoroutinefunction(task.function):
        return await asyncio.to_thread(_attempt, task, context)
    try:
        return _succeeded(task, context, await _call(task, context))
    except (Exception, SystemExit) as error:
        return _failed(task, context, error)


def _call(task: Task[..., Any], context: EagerJob) -> Any:
    CURRENT_JOB.set(context)
    args, kwargs = arguments_of(task, context.job)
    return task.function(*args, **kwargs)


def _wait_for(awaitable: Any) -> Any:
    async def wait() -> Any:
        return await awaitable

    if asyncio._get_running_loop() is not None:
        with ThreadPoolExecutor(1) as thread:
            return thread.submit(copy_context().run, asyncio.run, wait()).result()
    # With asgiref, Django's ORM calls run on this thread, and so in the test's transaction.
    if asgiref := sys.modules.get("asgiref.sync"):
        return asgiref.async_to_sync(wait)()
    return asyncio.run(wait())


def _succeeded(task: Task[..., Any], context: EagerJob, value: object) -> wire.Outcome:
    return wire.Outcome(kind="succeeded", result=result_json(task, context.job, value))


def _failed(task: Task[..., Any], context: EagerJob, error: BaseException) -> wire.Outcome:
    outcome = outcome_of_error(error, task._fatal)
    if outcome.kind in ("retry", "failed"):
        context.log.error("%s #%d failed", task.name, context.attempt, exc_info=error)
    return outcome


def _leaves_doubt(outcome: wire.Outcome) -> bool:
    if outcome.kind == "failed":
        return not is_refusal(outcome)
    return outcome.kind != "succeeded" and not outcome.HasField("delay_ms")


def _doubt_of(cause: wire.JobError) -> dict[str, str]:
    last = f"The last error was {cause.code}: {cause.message}"
    message = f"The job may have had its effect, and is not idempotent. {last}"
    return {"code": "in_doubt", "message": message, "stack": cause.stack}


def _error_of(outcome: wire.Outcome) -> dict[str, str] | None:
    error = outcome.error
    return (
        {"code": error.code, "message": error.message, "stack": error.stack} if error.code else None
    )
