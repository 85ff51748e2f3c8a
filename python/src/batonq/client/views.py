"""The server's views of jobs, runs, streams and schedules. docs/rest.md has the fields."""

import re
from collections.abc import Callable
from datetime import datetime
from functools import cache
from types import UnionType
from typing import Any, Literal, NamedTuple, Union, get_args, get_origin

from ..errors import BatonError
from ..typed.restoring import without_marks
from ..typed.shape import OWN_TAGS

JobState = Literal["waiting", "scheduled", "queued", "running", "succeeded", "dead", "cancelled"]


class Failure(NamedTuple):
    """An error as the server has stored it."""

    code: str
    message: str
    stack: str | None


class Attempt(NamedTuple):
    """One attempt of a job."""

    attempt: int
    outcome: str | None
    worker: str | None
    started_at: datetime | None
    finished_at: datetime | None
    error: Failure | None


class Hold(NamedTuple):
    """A reason why a job waits. See docs/troubleshooting.md."""

    kind: str
    message: str


class Job(NamedTuple):
    """A job. Its payloads are JSON values, and only `get()` fills `attempts`."""

    id: str
    task: str
    queue: str
    state: JobState
    priority: int
    attempt: int
    max_attempts: int
    failure_count: int
    tags: list[str]
    created_at: datetime
    run_at: datetime | None
    started_at: datetime | None
    finished_at: datetime | None
    cancel_reason: str | None
    worker: str | None
    run_id: str | None
    input: Any
    result: Any
    progress: Any
    error: Failure | None
    holds: list[Hold]
    attempts: list[Attempt]
    checkpoint: Any = None
    """What a handler has saved for later attempts. None in lists, and after a success."""


class RunStep(NamedTuple):
    """A step of a run. It has `output_bytes` in place of a large `output`."""

    name: str
    kind: str
    state: str
    started_at: datetime | None
    finished_at: datetime | None
    attempt: int | None
    execution: int | None
    job_id: str | None
    child_id: str | None
    output: Any
    output_bytes: int | None
    progress: Any
    error: Failure | None


class Unresolved(NamedTuple):
    """A step whose effect is in doubt, or was not compensated."""

    step: str
    reason: str
    idempotency_key: str | None
    message: str | None
    advice: str | None = None
    """Says which declaration in the `@durable` function would have resolved the step."""


class Run(NamedTuple):
    """A run of a workflow. Its payloads are JSON values."""

    id: str
    workflow: str
    state: Literal["running", "succeeded", "failed", "cancelled"]
    activity: Literal["active", "waiting", "paused", "stopping"] | None
    started_at: datetime
    finished_at: datetime | None
    parent_id: str | None
    correlation_id: str | None
    tags: list[str]
    input: Any
    output: Any
    error: Failure | None
    steps: list[RunStep]
    unresolved: list[Unresolved]
    warnings: list[str]
    pinned_version: str | None = None
    code_versions: list[str] = []  # noqa: RUF012
    generation: int = 1
    oldest_generation: int | None = None
    """The oldest of a function's earlier generations that can be read."""
    current_generation: int | None = None
    """The run's current generation. Set only if this view shows an earlier generation."""


class LogLine(NamedTuple):
    """A line of a log. Only those of a run have a `step`."""

    at: datetime
    level: str
    message: str
    fields: Any
    attempt: int
    step: str | None


class StreamChunk(NamedTuple):
    """A value of a stream. Positions count from 1."""

    position: int
    source: str
    value: Any


class StreamReset(NamedTuple):
    """A new attempt has begun: drop the chunks of `source` from `from_position` on."""

    position: int
    source: str
    from_position: int


class StreamEnd(NamedTuple):
    """The job or run of a stream has ended in this state."""

    state: str


StreamEvent = StreamChunk | StreamReset | StreamEnd


class SentMessage(NamedTuple):
    """The run that has got a message, and whether the message has started it."""

    run_id: str
    is_started: bool


class Schedule(NamedTuple):
    """A schedule. `rule`, `policy`, `job` and `pause` are the JSON of the REST API."""

    name: str
    description: str | None
    summary: str
    next_at: datetime | None
    last_at: datetime | None
    warnings: list[str]
    rule: dict[str, Any]
    policy: dict[str, Any]
    job: dict[str, Any]
    pause: dict[str, Any] | None


class RemoteTraceback(Exception):
    """The cause of a failed result, so that Python prints the worker's traceback."""


class JobFailedError(BatonError):
    """`result()` of a job that is dead or cancelled. Its code is `job_failed`."""

    def __init__(self, job: Job) -> None:
        if job.state == "cancelled":
            ending = "was cancelled" + (f": {job.cancel_reason}" if job.cancel_reason else "")
        else:
            ending = f"is dead after attempt {job.attempt}{_reason(job.error)}"
        details = {"jobId": job.id, "task": job.task, "state": job.state}
        super().__init__("job_failed", f"job {job.id} (task {job.task}) {ending}", details)
        self.job: Job = job
        self.error: Failure | None = job.error
        self.__cause__ = _traceback(job.error)


class RunFailedError(BatonError):
    """`result()` of a run that has failed or was cancelled. Its code is `run_failed`."""

    def __init__(self, run: Run) -> None:
        ending = "was cancelled" if run.state == "cancelled" else "has failed"
        message = f"run {run.id} (workflow {run.workflow}) {ending}{_reason(run.error)}"
        super().__init__("run_failed", message, {"runId": run.id, "state": run.state})
        self.run: Run = run
        self.error: Failure | None = run.error
        self.__cause__ = _traceback(run.error)


def _reason(error: Failure | None) -> str:
    return f": {error.code}: {error.message}" if error else ""


def _traceback(error: Failure | None) -> RemoteTraceback | None:
    return RemoteTraceback(f"\n{error.stack}") if error and error.stack else None


def view_of[View](kind: type[View], json: Any) -> View:
    """Reads the fields that the view declares. A newer server may send more."""
    view: View = _reader(kind)(json)  # type: ignore[arg-type]
    return view


@cache
def _reader(kind: Any) -> Callable[[Any], Any]:
    if get_origin(kind) in (Union, UnionType):
        present = _reader(get_args(kind)[0])
        return lambda json: None if json is None else present(json)
    if get_origin(kind) is list:
        item = _reader(get_args(kind)[0])
        return lambda json: [item(one) for one in json or () if one not in OWN_TAGS]
    if kind is datetime:
        return datetime.fromisoformat
    if kind is Any:
        return without_marks
    if not hasattr(kind, "_fields"):
        return lambda json: json
    fields = [
        (re.sub("_(.)", lambda match: match[1].upper(), name), _reader(annotation))
        for name, annotation in kind.__annotations__.items()
    ]
    return lambda json: kind(*(read(json.get(name)) for name, read in fields))
