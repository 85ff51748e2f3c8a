"""The bounds on a worker's start and stop within an application. TypeScript has the same ones."""

import logging
import os
from collections.abc import AsyncIterator, Iterator
from concurrent.futures import wait
from contextlib import AbstractContextManager, asynccontextmanager, contextmanager

from ..worker.worker import Worker
from .shutdown import observing

# An outage of a separate server must not keep the application from starting.
_CONNECT_SECONDS_MAX = 15
# A drain that a signal has begun is then taken back. The application may outlive the signal, or
# wait for a request that waits for a job, and would never end.
_PAUSE_SECONDS = 5
# How long the last outcomes wait for a server, or for its database.
_OUTCOMES_SECONDS_MAX = 10
_LATE = "the worker has not connected yet, and keeps trying"

_logger = logging.getLogger("batonq.embed")


@contextmanager
def in_background(worker: Worker) -> Iterator[None]:
    """`with worker:` within these bounds."""
    with _as_guest(worker):
        pid, started = os.getpid(), worker._start_thread()
        try:
            if wait([started], _CONNECT_SECONDS_MAX).done:
                started.result()
            else:
                _logger.warning(_LATE)
                started.add_done_callback(lambda it: it.result())  # Logs a refusal.
            yield
        finally:
            if pid == os.getpid():
                worker.__exit__()


@asynccontextmanager
async def on_this_loop(worker: Worker) -> AsyncIterator[None]:
    """`async with worker:` within these bounds."""
    with _as_guest(worker):
        if not await worker._start_task(_CONNECT_SECONDS_MAX):
            _logger.warning(_LATE)
            worker._task.add_done_callback(lambda it: it.cancelled() or it.result())
        try:
            yield
        finally:
            await worker.__aexit__()


def _as_guest(worker: Worker) -> AbstractContextManager[None]:
    worker._outcomes_s_max = _OUTCOMES_SECONDS_MAX
    return observing(lambda: worker._pause(_PAUSE_SECONDS))
