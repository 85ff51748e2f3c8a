"""Time limits for starting and stopping an embedded worker. TypeScript has the same limits."""

import logging
import os
from collections.abc import AsyncIterator, Iterator
from concurrent.futures import wait
from contextlib import AbstractContextManager, asynccontextmanager, contextmanager

from ..worker.worker import Worker
from .shutdown import observing

# An outage of a separate server must not keep the application from starting.
_CONNECT_SECONDS_MAX = 15
# After a signal, the worker takes no jobs for up to this long, and then resumes. Otherwise an
# application that survives the signal, or waits for a request that waits for a job, would hang.
_PAUSE_SECONDS = 5
# How long a stopping worker tries to report outcomes while the server or its database is down.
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
