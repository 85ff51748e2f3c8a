"""Keeps a retried handler from submitting its follow-up jobs again."""

import json
from contextvars import ContextVar
from hashlib import sha256
from threading import Lock

from .submissions import Submission

# These can differ between attempts.
_CHANGING = frozenset({"delayMs", "runAt", "deadlineMs", "priority"})


class FollowUps:
    """The submits of one attempt. Equal ones are numbered, so each creates a job."""

    def __init__(self, parent_key: str) -> None:
        self._parent_key = parent_key
        self._counts: dict[str, int] = {}
        self._lock = Lock()

    def key_of(self, job: Submission) -> str:
        """The server knows the prefix, and does not compare the options of such jobs."""
        options = {name: one for name, one in job.options.items() if name not in _CHANGING}
        head = json.dumps([self._parent_key, job.name, options], sort_keys=True, default=str)
        digest = sha256(head.encode() + job.input.json).hexdigest()
        with self._lock:
            count = self._counts[digest] = self._counts.get(digest, 0) + 1
        return f"baton:follow-up:{digest}:{count}"


FOLLOW_UPS: ContextVar[FollowUps | None] = ContextVar("baton_follow_ups", default=None)


def with_follow_up_key(job: Submission) -> Submission:
    """Changes nothing outside of a handler, or if the job has an idempotency key."""
    follow_ups = FOLLOW_UPS.get()
    if follow_ups is None or "idempotencyKey" in job.options:
        return job
    return job._replace(options={**job.options, "idempotencyKey": follow_ups.key_of(job)})
