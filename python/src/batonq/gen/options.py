# Code generated from jobs/option-table.ts by npm run gen. DO NOT EDIT.
from collections.abc import Mapping, Sequence
from datetime import datetime
from typing import Annotated, Literal, Required, TypedDict

from ..duration import Duration


class RetryPolicy(TypedDict, total=False):
    strategy: Literal["fixed", "linear", "exponential"]
    """After n failures, fixed waits base, linear base · n, and exponential base · 2^(n-1)."""
    base: Annotated[Duration, 0, 86400000]
    """First delay between attempts."""
    max: Annotated[Duration, 0, 2592000000]
    """Longest delay between attempts, unless the first is longer."""
    jitter: Literal["full", "none"]
    """Full jitter picks a random delay between 0 and the computed one."""


class Debounce(TypedDict, total=False):
    key: Required[Annotated[str, 1, 255]]
    """Debounce key. Each task and workflow has its own keys."""
    delay: Required[Annotated[Duration, 1, 315360000000]]
    """From the last call to the start."""
    max_delay: Annotated[Duration, 0, 315360000000]
    """Longest time from the first call to the start."""


class RunLimit(TypedDict, total=False):
    key: Required[Annotated[str, 1, 255]]
    """Concurrency key."""
    count: Required[Annotated[int, 1, 10000]]
    """Maximum number of concurrent runs with this key."""


class JobOptions(TypedDict, total=False):
    queue: str
    """Queue of the job."""
    priority: Annotated[int, -100, 100]
    """Jobs with a higher priority start first."""
    delay: Annotated[Duration, 0, 315360000000]
    """Delay until the earliest start."""
    run_at: datetime
    """Earliest start."""
    max_attempts: Annotated[int, 1, 1000]
    """Failed attempts until the job is dead."""
    retry: RetryPolicy
    """How long to wait before the next attempt."""
    attempt_timeout: Annotated[Duration, 0, 31536000000]
    """Timeout of one attempt; 0 means none."""
    queue_timeout: Annotated[Duration, 0, 31536000000]
    """Timeout from when the job is due until its first attempt starts; 0 means none."""
    deadline: Annotated[Duration, 0, 31536000000]
    """Deadline of the whole job, retries included; 0 means none."""
    heartbeat_timeout: Annotated[Duration, 0, 31536000000]
    """Timeout between two progress reports or heartbeats of the handler; 0 means none."""
    cancel_grace: Annotated[Duration, 0, 31536000000]
    """Grace period for a handler to stop after it is aborted."""
    tags: Annotated[Sequence[str], 0, 16]
    """Tags to find the job by."""
    idempotency_key: Annotated[str, 1, 255]
    """The same key with the same job returns the first one; with another job it is refused as idempotency_conflict. It lasts until 24 hours after the job has ended, by default."""
    unique_key: Annotated[str, 1, 255]
    """At most one unfinished job holds this key."""
    on_conflict: Literal["return_existing", "reject"]
    """What happens when another unfinished job holds the unique key."""
    unique_scope: Literal["task", "namespace"]
    """With namespace, jobs of other tasks that also say so share the unique key."""
    debounce: Debounce
    """Calls with one key become one job or run, with the input and options of the last call."""
    input_content_type: Annotated[str, 1, 255]
    """Content type of an input that is bytes, not JSON."""
    requires: Annotated[Mapping[str, str], 0, 8]
    """Only workers with these labels run the job; >=2.1 is a minimum version."""
    prefers: Annotated[Mapping[str, str], 0, 8]
    """Workers with these labels get the job first, if they have a free slot."""
    slots: Annotated[int, 1, 10000]
    """Slots of its worker that the job takes while it runs."""
    idempotent: bool
    """If false, here or in the task, an attempt that may have had its effect is the last."""
    retention: Annotated[Duration, 60000, 31536000000]
    """Deletes the job this long after it has succeeded or was cancelled, if the server's retention is not over earlier."""
    dead_retention: Annotated[Duration, 60000, 31536000000]
    """Deletes a dead job this long after its end, even if it was not dismissed."""
    fill_secrets: bool
    """Replaces the text ${secret.name} in the input by that secret, even if a user has typed it. In an SDK, secret(name) needs no option."""


class RunOptions(TypedDict, total=False):
    version: Annotated[int, 1, 2147483647]
    """Version of the workflow, if not the latest."""
    correlation_id: Annotated[str, 1, 255]
    """An id of yours, such as that of an order, to find the run by."""
    tags: Annotated[Sequence[str], 0, 16]
    """Tags to find the run by."""
    idempotency_key: Annotated[str, 1, 255]
    """The same key with the same request returns the first run."""
    limit: RunLimit
    """Concurrency limit for runs with one key."""
    when_full: Literal["wait", "refuse", "drop", "replace"]
    """What happens beyond the limit: drop cancels the new run, replace the others."""
    delay: Annotated[Duration, 0, 315360000000]
    """Delay of the first steps and the timeout. The run counts for its limit at once."""
    run_at: datetime
    """When the first steps and the timeout start."""
    debounce: Debounce
    """Calls with one key become one job or run, with the input and options of the last call."""
    unique_key: Annotated[str, 1, 255]
    """If an unfinished run of the workflow has this key, that run is returned. Messages can be addressed to it."""
    on_conflict: Literal["return_existing", "reject", "start_after"]
    """If an unfinished run has the unique key: return it, fail, or start when it has ended."""


class TaskJobOptions(TypedDict, total=False):
    queue: str
    """Queue of the job."""
    max_attempts: Annotated[int, 1, 1000]
    """Failed attempts until the job is dead."""
    retry: RetryPolicy
    """How long to wait before the next attempt."""
    attempt_timeout: Annotated[Duration, 0, 31536000000]
    """Timeout of one attempt; 0 means none."""
    queue_timeout: Annotated[Duration, 0, 31536000000]
    """Timeout from when the job is due until its first attempt starts; 0 means none."""
    deadline: Annotated[Duration, 0, 31536000000]
    """Deadline of the whole job, retries included; 0 means none."""
    heartbeat_timeout: Annotated[Duration, 0, 31536000000]
    """Timeout between two progress reports or heartbeats of the handler; 0 means none."""
    cancel_grace: Annotated[Duration, 0, 31536000000]
    """Grace period for a handler to stop after it is aborted."""
    requires: Annotated[Mapping[str, str], 0, 8]
    """Only workers with these labels run the job; >=2.1 is a minimum version."""
    prefers: Annotated[Mapping[str, str], 0, 8]
    """Workers with these labels get the job first, if they have a free slot."""
    slots: Annotated[int, 1, 10000]
    """Slots of its worker that the job takes while it runs."""
    idempotent: bool
    """If false, here or in the task, an attempt that may have had its effect is the last."""
    retention: Annotated[Duration, 60000, 31536000000]
    """Deletes the job this long after it has succeeded or was cancelled, if the server's retention is not over earlier."""
    dead_retention: Annotated[Duration, 60000, 31536000000]
    """Deletes a dead job this long after its end, even if it was not dismissed."""


class ScheduleJobOptions(TypedDict, total=False):
    queue: str
    """Queue of the job."""
    priority: Annotated[int, -100, 100]
    """Jobs with a higher priority start first."""
    max_attempts: Annotated[int, 1, 1000]
    """Failed attempts until the job is dead."""
    retry: RetryPolicy
    """How long to wait before the next attempt."""
    attempt_timeout: Annotated[Duration, 0, 31536000000]
    """Timeout of one attempt; 0 means none."""
    queue_timeout: Annotated[Duration, 0, 31536000000]
    """Timeout from when the job is due until its first attempt starts; 0 means none."""
    deadline: Annotated[Duration, 0, 31536000000]
    """Deadline of the whole job, retries included; 0 means none."""
    heartbeat_timeout: Annotated[Duration, 0, 31536000000]
    """Timeout between two progress reports or heartbeats of the handler; 0 means none."""
    cancel_grace: Annotated[Duration, 0, 31536000000]
    """Grace period for a handler to stop after it is aborted."""
    tags: Annotated[Sequence[str], 0, 16]
    """Tags to find the job by."""
    requires: Annotated[Mapping[str, str], 0, 8]
    """Only workers with these labels run the job; >=2.1 is a minimum version."""
    prefers: Annotated[Mapping[str, str], 0, 8]
    """Workers with these labels get the job first, if they have a free slot."""
    slots: Annotated[int, 1, 10000]
    """Slots of its worker that the job takes while it runs."""
    idempotent: bool
    """If false, here or in the task, an attempt that may have had its effect is the last."""


class CallOptions(TypedDict, total=False):
    queue: str
    """Queue of the job."""
    priority: Annotated[int, -100, 100]
    """Jobs with a higher priority start first."""
    max_attempts: Annotated[int, 1, 1000]
    """Failed attempts until the job is dead."""
    retry: RetryPolicy
    """How long to wait before the next attempt."""
    attempt_timeout: Annotated[Duration, 0, 31536000000]
    """Timeout of one attempt; 0 means none."""
    queue_timeout: Annotated[Duration, 0, 31536000000]
    """Timeout from when the job is due until its first attempt starts; 0 means none."""
    deadline: Annotated[Duration, 0, 31536000000]
    """Deadline of the whole job, retries included; 0 means none."""
    heartbeat_timeout: Annotated[Duration, 0, 31536000000]
    """Timeout between two progress reports or heartbeats of the handler; 0 means none."""
    cancel_grace: Annotated[Duration, 0, 31536000000]
    """Grace period for a handler to stop after it is aborted."""
    tags: Annotated[Sequence[str], 0, 16]
    """Tags to find the job by."""
    requires: Annotated[Mapping[str, str], 0, 8]
    """Only workers with these labels run the job; >=2.1 is a minimum version."""
    prefers: Annotated[Mapping[str, str], 0, 8]
    """Workers with these labels get the job first, if they have a free slot."""
    slots: Annotated[int, 1, 10000]
    """Slots of its worker that the job takes while it runs."""


class FunctionJobOptions(TypedDict, total=False):
    queue: str
    """Queue of the job."""
    priority: Annotated[int, -100, 100]
    """Jobs with a higher priority start first."""
    cancel_grace: Annotated[Duration, 0, 31536000000]
    """Grace period for a handler to stop after it is aborted."""
    requires: Annotated[Mapping[str, str], 0, 8]
    """Only workers with these labels run the job; >=2.1 is a minimum version."""
    prefers: Annotated[Mapping[str, str], 0, 8]
    """Workers with these labels get the job first, if they have a free slot."""
    slots: Annotated[int, 1, 10000]
    """Slots of its worker that the job takes while it runs."""
