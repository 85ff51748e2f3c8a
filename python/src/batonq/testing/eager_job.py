"""The `JobContext` of eager mode."""

import logging
from typing import Any

from ..duration import Duration
from ..errors import milliseconds
from ..gen import wire
from ..json_text import to_json
from ..worker.attempt import info_of
from ..worker.chunks import progress_json


class EagerJob:
    """Nothing stops it, and it does not sleep. What it writes to streams is only checked."""

    log = logging.getLogger("batonq.testing")
    stop_reason = None
    last_progress: object = None

    def __init__(self, job: wire.LeasedJob, namespace: str) -> None:
        self.job = job
        self.info = info_of(job, namespace)
        self.id = self.idempotency_key = job.job_id
        self.attempt = job.attempt

    def raise_if_stopped(self) -> None:
        pass

    def heartbeat(self) -> None:
        pass

    def sleep(self, duration: Duration) -> None:
        milliseconds("duration", duration)

    def progress(self, value: object) -> None:
        progress_json(value)
        self.last_progress = value

    def stream(self, name: str) -> Any:
        return _Discarding()


class _Discarding:
    def write(self, value: object) -> None:
        to_json("chunk", value)

    async def awrite(self, value: object) -> None:
        self.write(value)
