"""Finds, changes and deletes jobs, singly or by a filter. See docs/managing-jobs.md."""

from collections.abc import Mapping, Sequence
from datetime import datetime
from typing import Any, Literal, NamedTuple, TypedDict
from urllib.parse import urlencode

from ..definitions import TaskDefinition
from ..duration import Duration
from ..errors import BatonError, refuse, shown
from ..options import read_options
from .api import Api, body_of, segment, wait_of
from .http.transport import Request
from .jobs import RemoteJob
from .views import JobState, view_of

# The interval between polls of a bulk change. It starts short, because most finish at once.
_POLL_SECONDS_MIN = 0.02
_POLL_SECONDS_MAX = 1


class JobKey(TypedDict, total=False):
    """Exactly one of the keys that a job was submitted with."""

    unique_key: str
    idempotency_key: str
    debounce_key: str


class JobChange(TypedDict, total=False):
    """New options for a waiting job, as in a submit. Omitted options stay as they are."""

    delay: Duration
    """From now to the earliest start. 0 runs the job now."""
    run_at: datetime
    priority: int
    queue: str


class JobFilter(TypedDict, total=False):
    """Selects the jobs that meet all conditions. To select every job, set `all`."""

    states: Sequence[JobState]
    queue: str
    task: str
    tag: str
    job_ids: Sequence[str]
    error_code: str
    """Code of the latest error, or the fingerprint of an error group."""
    is_retrying: bool
    """Whether the job is unfinished and has had a failed or lost attempt."""
    version: str
    """The application version on which the job has had an attempt."""
    created_after: datetime
    created_before: datetime
    finished_after: datetime
    finished_before: datetime
    all: bool


class RiskFilter(TypedDict, total=False):
    """Which subjects of a kind of risk to dismiss. Without conditions, all."""

    name: str
    """The last argument of a subject's `dismissal` command, or the failed task or workflow."""
    before: datetime


class SkippedJob(NamedTuple):
    """A job that matched a bulk change, and why it was left as it is."""

    job_id: str
    """If `kind` is set, the id of that run or app event instead."""
    reason: str
    kind: Literal["run", "event", "schedule", "undelivered"] | None = None
    name: str | None = None
    """The name of the app event, if an event was skipped."""


class BulkChange(NamedTuple):
    """A change of all jobs that match a filter. The lists have the first 1,000 jobs."""

    id: str
    kind: Literal["cancel", "redrive", "change", "delete", "erase"]
    state: Literal["running", "done", "stopped", "failed"]
    error: str | None
    matched_count: int
    changed_count: int
    skipped_count: int
    changed_ids: list[str]
    skipped: list[SkippedJob]
    out_of_reach: list[str] = []  # noqa: RUF012
    """For an erasure: the places where copies of the data can remain."""


class DeletedRuns(TypedDict, total=False):
    """Selects the runs to delete, which must meet all conditions. Give at least one."""

    workflow: str
    states: Sequence[Literal["succeeded", "failed", "cancelled"]]
    tag: str
    correlation_id: str
    finished_before: datetime
    hide_repaired: bool
    """Leaves out failed runs whose work a copy or a parent has taken over."""


class DeletedEvents(TypedDict, total=False):
    """Selects the app events to delete, which must meet all conditions. Give at least one."""

    name: str
    tag: str
    before: datetime
    """Emitted before this instant."""


class Deletions(NamedTuple):
    """How many matching runs or app events were deleted, and how many are still needed."""

    deleted_count: int
    kept_count: int


async def find(api: Api, task: TaskDefinition[Any] | str, key: JobKey) -> RemoteJob | None:
    if not isinstance(task, TaskDefinition | str):
        refuse(f"expected a task made by batonq.task or a task's name, got {shown(task)}")
    name, signature = (task, None) if isinstance(task, str) else (task.name, task.signature)
    query = urlencode({"task": name, **read_options(JobKey, key)}, errors="surrogatepass")
    id = (await api.get(f"/jobs/find?{query}"))["jobId"]
    return None if id is None else RemoteJob(api, id, signature)


async def change(job: RemoteJob, given: JobChange, reason: str | None) -> None:
    body = body_of({**read_options(JobChange, given), "reason": reason})
    await job.locate()
    # If the job had run and failed meanwhile, a repeated "run now" would skip a second delay.
    await job.api.call(Request("POST", f"{job.path}/change", body, is_repeatable=False))


async def delete(job: RemoteJob) -> None:
    await job.locate()
    await job.api.call(Request("DELETE", job.path))


async def dismiss_risk(api: Api, kind: str, filter: RiskFilter) -> None:
    for name, value in filter.items():
        # A None from an unset variable would drop the condition, and dismiss everything.
        if value is None:
            refuse(f"{name} must not be None; give it a value, or omit it")
    body = body_of({"kind": kind, **read_options(RiskFilter, filter)})
    await api.call(Request("POST", "/risks/dismiss", body))


async def begin(
    api: Api, kind: str, filter: JobFilter, reason: str | None, given: JobChange | None = None
) -> BulkChange:
    fields = {"kind": kind, "filter": _read_filter(kind, filter), "reason": reason}
    if given is not None:
        fields["change"] = read_options(JobChange, given)
    request = Request("POST", "/bulk-changes", body_of(fields), is_repeatable=False)
    return view_of(BulkChange, await api.call(request))


async def erase(
    api: Api, tag: str, dry_run: bool, cancel_unfinished: bool, reason: str | None
) -> BulkChange:
    fields = {"kind": "erase", "filter": read_conditions(JobFilter, {"tag": tag}), "reason": reason}
    body = body_of({**fields, "isDryRun": dry_run, "cancelUnfinished": cancel_unfinished})
    return view_of(
        BulkChange, await api.call(Request("POST", "/bulk-changes", body, is_repeatable=False))
    )


async def delete_run(api: Api, id: str) -> None:
    await api.call(Request("DELETE", f"/runs/{segment('id', id)}", is_repeatable=False))


async def delete_runs(api: Api, filter: DeletedRuns, dry_run: bool) -> Deletions:
    fields = {"kind": "delete", "filter": read_conditions(DeletedRuns, filter), "isDryRun": dry_run}
    kept: list[bool] = []
    while True:
        page = await api.call(Request("POST", "/runs/changes", body_of(fields)))
        kept += (bool(run.get("refusal")) for run in page["items"])
        if not page.get("nextCursor"):
            return Deletions(kept.count(False), kept.count(True))
        fields["cursor"] = page["nextCursor"]


def read_conditions(kind: Any, filter: object) -> dict[str, Any]:
    """Reads a filter. Refuses empty conditions, since an unset variable would widen the filter."""
    if not isinstance(filter, Mapping):
        refuse(f"a filter must be a dictionary, got {shown(filter)}")
    conditions = read_options(kind, filter, "filter.")
    for name, value in filter.items():
        if value in (None, "", [], ()):
            refuse(f"filter.{name} must not be empty; give it a value, or omit it")
    return conditions


def _read_filter(kind: str, filter: object) -> dict[str, Any]:
    conditions = read_conditions(JobFilter, filter)
    if not conditions.get("all") and conditions.keys() <= {"all"}:
        refuse(f'filter has no condition. To {kind} every job, pass {{"all": True}}.')
    return conditions


async def get(api: Api, id: str) -> BulkChange:
    return view_of(BulkChange, await api.get(_path(id)))


async def stop(api: Api, id: str) -> BulkChange:
    return view_of(BulkChange, await api.call(Request("POST", f"{_path(id)}/stop", b"{}")))


async def wait(api: Api, id: str, timeout: Duration | None) -> BulkChange:
    limits = wait_of(timeout, f"bulk change {id} has not ended", {"id": id})
    seconds = _POLL_SECONDS_MIN
    while True:
        bulk = view_of(BulkChange, await api.poll(lambda _: Request("GET", _path(id)), limits))
        if bulk.state == "failed":
            message = f"bulk change {id} has failed: {bulk.error}"
            raise BatonError("change_refused", message, {"id": id})
        if bulk.state != "running":
            return bulk
        limits.check()
        await api.transport.driver.sleep(min(seconds, limits.poll_seconds()))
        seconds = min(2 * seconds, _POLL_SECONDS_MAX)


def _path(id: str) -> str:
    return f"/bulk-changes/{segment('id', id)}"
