"""The operations on jobs."""

import sys
from collections.abc import Iterable, Mapping, Sequence
from contextvars import ContextVar
from itertools import islice
from typing import Any

from ..definitions import Call, TaskDefinition
from ..duration import Duration
from ..errors import BatonError, refuse
from ..json_text import to_json
from ..secret_text import without_escapes
from ..started_by import started_by
from ..tracing import trace_parent
from ..warn_once import warn_once
from .api import Api, body_of, defining, new_id, segment, wait_of
from .explanation import AwaitedJob, Risk
from .follow_ups import follow_up_keys
from .guards import WAITER, refuse_in_function, waiting_for
from .http.transport import SUBSTITUTES, Request
from .outbox_entry import take_detour
from .remote import FINAL_STATES, Remote
from .submissions import Submission, job_of, job_of_call
from .transaction import submit_in
from .views import Job, JobFailedError, view_of

_SHARED_BYTES_MAX = 8 * 1024
# A job with one of these options can wait for another or conflict with it, so it is sent alone.
_KEYS = frozenset({"idempotencyKey", "uniqueKey", "debounce"})
_BULK_JOBS_MAX = 10_000
_BULK_BYTES_MAX = 64 * 1024 * 1024


SUBMITTED: ContextVar[Mapping[str, TaskDefinition[Any]]] = ContextVar("baton_submitted")
"""The tasks of the latest request, by name. A fake server (`SUBSTITUTES`) runs them."""


class RemoteJob(Remote):
    collection = "jobs"

    async def get(self) -> Job:
        return view_of(Job, await self.api.call(Request("GET", self.path), parse=self._parse))

    async def _parse(self, text: bytes) -> Any:
        """Parses a job, and removes the escapes of secrets so that its input reads as submitted."""
        job = await self.api.parse(text)
        if b"$${secret." in text and "input" in job:
            # Large and encrypted values are stored without escapes, so they are opened afterwards.
            job["input"] = (await self.api.parse(without_escapes(text)))["input"]
        return job

    async def skip(self) -> bool:
        await self.locate()
        answer = await self.api.call(Request("POST", f"{self.path}/skip", b"{}"))
        return bool(answer["wasBlocking"])

    async def result(self, timeout: Duration | None) -> Any:
        with waiting_for(f"job {self.id}"):
            return await self._result(timeout)

    async def _result(self, timeout: Duration | None) -> Any:
        wait = wait_of(timeout, f"job {self.id} has not ended", {"jobId": self.id})
        if waiter := WAITER.get() if timeout is None else None:
            wait.poll_seconds_max = waiter.poll_interval_s
        while True:
            job = await self.api.poll(
                lambda ms: Request("GET", f"{self.path}/result?waitMs={ms}"), wait
            )
            if job["state"] in ("dead", "cancelled"):
                # Fetch the whole job for the error. It may have been redriven since the first read.
                job = await self.api.poll(lambda _: Request("GET", self.path), wait, self._parse)
            if job["state"] == "succeeded":
                return await self._rebuilt(job.get("result"))
            if job["state"] in FINAL_STATES:
                raise JobFailedError(view_of(Job, job))
            wait.check()
            if waiter and job["state"] != "running":
                job = await self.api.poll(lambda _: Request("GET", self.path), wait)
                waiter.check(view_of(AwaitedJob, job))


async def enqueue(
    api: Api, task: TaskDefinition[Any] | str, input: Any, options: Mapping[str, Any], tx: Any = ...
) -> RemoteJob:
    job = job_of(api.settings, task, input, options)
    if tx is not ...:
        return (await submit_in(tx, api, RemoteJob, [job], [task]))[0]
    if entries := take_detour(api.settings, "job", [job]):
        return _accepted(api, task, {"id": entries[0].id, "isDuplicate": False})
    with follow_up_keys(api.settings, "job", [job]) as [keyed]:
        return await _submit(api, task, keyed)


async def _submit(api: Api, task: TaskDefinition[Any] | str, job: Submission) -> RemoteJob:
    _note_submitted([task])
    [sealed] = await api.seal(job.input)
    item, request_id = body_of({"task": job.name, **job.options}, input=sealed), new_id()
    # A shared request has one credential, trace and origin, so a call with its own is sent alone.
    # That includes a token function, which may give each caller a different token.
    has_function = callable(api.settings.credential) or callable(api.settings.gateway)
    is_personal = has_function or trace_parent() or started_by() or SUBSTITUTES
    may_share = not is_personal and _KEYS.isdisjoint(job.options)

    async def send() -> Any:
        nonlocal may_share
        if not may_share or len(item) > _SHARED_BYTES_MAX:
            return (await api.post_jobs([item], request_id))[0]
        may_share = False  # A second try must keep its request id.
        refuse_in_function()
        return await api.submits.submit(item, request_id)

    return _accepted(api, task, await defining(send, lambda: define_tasks(api, [task])))


async def enqueue_many(api: Api, given: Iterable[Call[Any]], tx: Any = ...) -> list[RemoteJob]:
    calls = list(islice(given, _BULK_JOBS_MAX + 1))
    if len(calls) > _BULK_JOBS_MAX:
        refuse(f"enqueue_many takes at most {_BULK_JOBS_MAX} jobs; split them into several calls")
    if not calls:
        return []
    jobs, tasks = [job_of_call(api.settings, call) for call in calls], [it.task for it in calls]
    if tx is not ...:
        return await submit_in(tx, api, RemoteJob, jobs, tasks)
    if entries := take_detour(api.settings, "job", jobs):
        stored = ({"id": one.id, "isDuplicate": False} for one in entries)
        return [_accepted(api, *pair) for pair in zip(tasks, stored, strict=True)]
    with follow_up_keys(api.settings, "job", jobs) as keyed:
        return await _submit_bulk(api, tasks, keyed)


async def _submit_bulk(
    api: Api, tasks: Sequence[TaskDefinition[Any] | str], jobs: Sequence[Submission]
) -> list[RemoteJob]:
    _note_submitted(tasks)
    inputs = await api.seal(*(job.input for job in jobs))
    items = b",".join(
        body_of({"task": job.name, **job.options}, input=sealed)
        for job, sealed in zip(jobs, inputs, strict=True)
    )
    body = body_of({"requestId": new_id()}, jobs=b"[%b]" % items)
    if len(body) > _BULK_BYTES_MAX:
        message = f"the jobs of one call must be at most {_BULK_BYTES_MAX} bytes, got {len(body)}"
        raise BatonError("payload_too_large", message)
    request = Request("POST", "/jobs/bulk", body)
    answer = await defining(lambda: api.call(request), lambda: define_tasks(api, tasks))
    return [_accepted(api, *pair) for pair in zip(tasks, answer["jobs"], strict=True)]


def _note_submitted(tasks: Iterable[TaskDefinition[Any] | str]) -> None:
    if SUBSTITUTES:
        SUBMITTED.set({task.name: task for task in tasks if isinstance(task, TaskDefinition)})


async def define_tasks(api: Api, tasks: Sequence[TaskDefinition[Any] | str]) -> bool:
    """Registers the tasks that the server lacks. Returns False if all were given only by name."""
    by_name = {task.name: task for task in tasks if isinstance(task, TaskDefinition)}
    for name, task in by_name.items():
        path = f"/tasks/{segment('task', name)}"
        # A producer with older code must not replace the definition of a worker.
        if len(tasks) == 1 or not await _exists(api, path):
            await api.call(Request("PUT", path, to_json("definition", _rest_definition(task))))
    return bool(by_name)


def _rest_definition(task: TaskDefinition[Any]) -> dict[str, Any]:
    definition = task.definition()
    return {**definition, "description": definition["description"] or None}


async def _exists(api: Api, path: str) -> bool:
    try:
        await api.get(path)
    except BatonError as error:
        if error.code not in ("task_not_found", "namespace_not_found"):
            raise
        return False
    return True


def _accepted(api: Api, task: TaskDefinition[Any] | str, submitted: Any) -> RemoteJob:
    if submitted.get("warning"):
        warning = submitted["warning"]
        if isinstance(task, TaskDefinition):
            is_django = "batonq.django" in sys.modules
            command = "manage.py baton_worker" if is_django else "batonq worker <module>"
            warning = warning.replace("baton worker --tasks <file>", command)
        warn_once(warning)
    signature = None if isinstance(task, str) else task.signature
    return RemoteJob(api, submitted["id"], signature, submitted["isDuplicate"])


async def risks(api: Api) -> list[Risk]:
    return [view_of(Risk, one) for one in (await api.get("/risks"))["items"]]
