"""The `JobContext` of eager mode."""

import logging
from concurrent.futures import Future
from typing import Any

from ..duration import Duration
from ..errors import milliseconds
from ..gen import wire
from ..json_text import to_json
from ..worker.attempt import info_of
from ..worker.chunks import progress_json
from ..worker.job_state import JobState


class EagerJob(JobState):
    """A job that is never stopped and never sleeps. Stream chunks are validated and dropped."""

    log = logging.getLogger("batonq.testing")
    last_progress: object = None

    def __init__(self, job: wire.LeasedJob, namespace: str, checkpoint: bytes = b"") -> None:
        self.job = job
        self.checkpoint = checkpoint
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

    def _exchange_checkpoint(self, text: bytes, *, is_blocking: bool) -> Future[bytes]:
        self.checkpoint = text or self.checkpoint
        done: Future[bytes] = Future()
        done.set_result(self.checkpoint)
        return done

    def stream(self, name: str) -> Any:
        return _Discarding()


class _Discarding:
    def write(self, value: object) -> None:
        to_json("chunk", value)

    async def awrite(self, value: object) -> None:
        self.write(value)
