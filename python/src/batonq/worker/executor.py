"""Tracks the threads that handlers start with `asyncio.to_thread`.

Cancelling such a call leaves its thread running, so the job must keep its permits until it ends.
"""

import asyncio
import traceback
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from contextvars import copy_context
from functools import partial
from typing import Any

from ..context import CURRENT_JOB, JobContext
from ..warn_once import warn_once

_JOB_OF_CALL: dict[Future[Any], JobContext] = {}
"""The job of each executor call that has not ended yet."""


class JobExecutor(ThreadPoolExecutor):
    """The default executor of loops that Baton creates. An application's loop keeps its own."""

    def __init__(self) -> None:
        super().__init__(thread_name_prefix="asyncio")

    def submit[**P, T](
        self, function: Callable[P, T], /, *args: P.args, **kwargs: P.kwargs
    ) -> Future[T]:
        # `run_in_executor` passes no context. Without the handler's, an enqueue in the thread has
        # no automatic idempotency key, so a retry repeats it. Threads serve many jobs, so each call
        # gets its own copy.
        call = super().submit(copy_context().run, partial(function, *args, **kwargs))
        if job := CURRENT_JOB.get(None):
            _JOB_OF_CALL[call] = job
            call.add_done_callback(_JOB_OF_CALL.pop)
        return call


def calls_of(job: JobContext) -> list[Future[Any]]:
    """Returns the job's executor calls that have not ended yet."""
    return [call for call, its in _JOB_OF_CALL.copy().items() if its is job]


async def outlast_threads(job: JobContext, error: BaseException) -> None:
    """Waits for the executor calls that still run after a handler has raised `error`."""
    calls = calls_of(job)
    executor = getattr(asyncio.get_running_loop(), "_default_executor", None)
    if calls:
        await asyncio.gather(*map(asyncio.wrap_future, calls), return_exceptions=True)
    elif not isinstance(executor, JobExecutor) and _has_left_thread(error):
        warn_once(
            f"A job of {job.info.task} was stopped in asyncio.to_thread, whose thread may go on "
            "without its permit; make the task a def, or give the worker its own event loop."
        )


def _has_left_thread(error: BaseException) -> bool:
    codes = (frame.f_code for frame, _ in traceback.walk_tb(error.__traceback__))
    return isinstance(error, asyncio.CancelledError) and asyncio.to_thread.__code__ in codes
