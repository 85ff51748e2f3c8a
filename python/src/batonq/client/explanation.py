"""Why a job or run waits, and what it is related to. docs/troubleshooting.md has the kinds."""

from datetime import datetime
from typing import NamedTuple

from .views import JobState


class Blocker(NamedTuple):
    """The job or quarantined app event at the head of an ordered key, which blocks the rest."""

    job_id: str | None
    event: str | None
    event_id: str | None


class BusySlots(NamedTuple):
    """A job needs more free slots than any worker has. `free_max` is the most on one worker."""

    needed: int
    free_max: int
    worker_count: int


class WaitReason(NamedTuple):
    """A `Hold` with more details. `Hold` itself stays a pair, because programs unpack it."""

    kind: str
    message: str
    command: str | None
    blocker: Blocker | None
    slots: BusySlots | None


class Repair(NamedTuple):
    """A shell command that repairs a risk. `summary` says when it is safe to run."""

    summary: str
    command: str


class RiskSubject(NamedTuple):
    """What a risk is about, such as a blocked key or an unresolved step."""

    name: str
    message: str | None
    job_id: str | None
    run_id: str | None
    step: str | None
    code_version: str | None
    limit: str | None
    key: str | None
    blocked_count: int | None
    repairs: list[Repair]
    count: int  # type: ignore[assignment]
    since: datetime | None
    detail: str | None
    task: str | None
    queue: str | None
    workflow: str | None
    schedule: str | None
    event: str | None
    event_id: str | None
    webhook: str | None
    worker: str | None
    server: str | None
    loop: str | None
    fingerprint: str | None
    pause_kind: str | None
    id: str | None
    is_count_exact: bool | None = None
    dismissal: Repair | None = None


class Risk(NamedTuple):
    """Work of one kind that needs an operator. `repairs` cover many subjects at once."""

    kind: str
    cause: str
    remedy: str
    subjects: list[RiskSubject]
    severity: str
    namespace: str | None
    blocks: str | None
    since: datetime | None
    count: int  # type: ignore[assignment]
    repairs: list[Repair]
    harm: str | None = None
    """`effects`, `stalled`, `failures` or `housekeeping`."""
    is_count_exact: bool | None = None


class RelatedEvent(NamedTuple):
    """An app event that starts, cancels or signals a job or run. `state` is the delivery's."""

    name: str
    id: str
    at: datetime
    action: str
    signal: str | None
    state: str


class Starter(NamedTuple):
    """The schedule or webhook that has started a job or run. A deleted schedule has no name."""

    kind: str
    name: str | None
    delivery_id: str | None


class OtherItem(NamedTuple):
    """Another job of a batch, with its present state."""

    job_id: str
    state: JobState


class AttemptBatch(NamedTuple):
    """The batch of one attempt, with up to 10 other items, dead ones first."""

    attempt: int
    size: int
    failed_count: int
    others: list[OtherItem]


class Explanation(NamedTuple):
    """What `baton explain` shows. `events` needs `app_events:read` for all tasks."""

    summary: str
    holds: list[WaitReason]
    risks: list[Risk]
    events: list[RelatedEvent]
    batches: list[AttemptBatch]
    starter: Starter | None = None


class AwaitedJob(NamedTuple):
    """A job that a handler waits for."""

    id: str
    task: str
    queue: str
    holds: list[WaitReason]
