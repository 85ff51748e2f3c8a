"""Handlers that still run although a server has given their jobs away.

A thread cannot be interrupted inside a blocking call, a step's thread is never interrupted, and a
coroutine can ignore its cancellation. The job's next attempt must not start beside them.
"""

import asyncio
from typing import NamedTuple

from ..pipe import now
from .attempt import Attempt
from .executor import calls_of
from .outcome import OVERDUE_S_MAX

POSTPONED_MS = 2_000
"""How long a job is snoozed while the abandoned handler of an earlier attempt still runs."""


class _Handler(NamedTuple):
    attempt: Attempt
    task: asyncio.Task[None]
    abandoned_at: float

    @property
    def is_running(self) -> bool:
        """False after `OVERDUE_S_MAX`, or a handler that never ends would block its job forever."""
        is_alive = not self.task.done() or self.attempt.under_way or calls_of(self.attempt)
        return bool(is_alive) and now() < self.abandoned_at + OVERDUE_S_MAX


class AbandonedHandlers:
    def __init__(self) -> None:
        self._by_job: dict[str, _Handler] = {}

    def add(self, attempt: Attempt, task: asyncio.Task[None]) -> None:
        # An attempt that was only postponed must not replace the handler that it waits for.
        if not self.is_running(attempt.id):
            self._by_job[attempt.id] = _Handler(attempt, task, now())

    def is_running(self, job_id: str) -> bool:
        return job_id in self._by_job and self._by_job[job_id].is_running

    def forget_ended(self) -> None:
        self._by_job = {job_id: one for job_id, one in self._by_job.items() if one.is_running}
