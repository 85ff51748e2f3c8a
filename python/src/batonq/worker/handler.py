"""Runs the function of a task: decodes its input from JSON, and encodes its result."""

import asyncio
import base64
import inspect
from collections.abc import Awaitable, Callable
from typing import Any

from ..errors import BatonError
from ..gen.wire import LeasedJob
from ..job_error import job_error
from ..tasks import Task
from ..typed.shape import DECLARED_TAG, EXACT_TAG
from .attempt import Attempt
from .executor import outlast_threads
from .order_keys import check_order_keys
from .outcome import failed, refused_input

JSON_TYPES = ("", "application/json")


async def run_handler(task: Task[..., Any], attempt: Attempt) -> bytes | None:
    """Validators and serializers are user code too, so they run where the function does."""
    job = attempt.job

    def begin() -> Any:
        args, kwargs = arguments_of(task, job)
        attempt.raise_if_stopped()
        value = task.function(*args, **kwargs)
        return finish(value) if inspect.isawaitable(value) else result_json(task, job, value)

    async def finish(value: Awaitable[object]) -> bytes | None:
        return result_json(task, job, await value)

    return await call_function(task, attempt, begin)


async def call_function(
    task: Task[..., Any], attempt: Attempt, begin: Callable[[], Any]
) -> bytes | None:
    """Runs `begin` in a thread, or on the loop if the function of the task is asynchronous."""
    host = attempt.host
    attempt.enter()
    attempt.fatal = [*task._fatal, *host.fatal]
    if inspect.iscoroutinefunction(task.function):
        return await _until_stopped(attempt, begin)

    def in_thread() -> Any:
        try:
            return host.wrapped(begin)
        finally:
            # An abandoned thread ends later than its attempt.
            attempt.end_follow_ups()

    result = await host.threads.run(in_thread, attempt.interrupters, attempt.under_way)
    if result is None or isinstance(result, bytes):
        return result
    # A decorator has hidden that the function is asynchronous.
    return await _until_stopped(attempt, lambda: result)


async def _until_stopped(attempt: Attempt, begin: Callable[[], Any]) -> bytes | None:
    own = asyncio.current_task()
    assert own is not None
    attempt.raise_if_stopped()
    attempt.under_way.add(own)
    attempt.listeners.append(listener := lambda reason: own.cancel(str(reason)))
    attempt.interrupters.append(own.cancel)
    try:
        try:
            result: bytes | None = await attempt.host.awrapped(begin)
            return result
        finally:
            attempt.under_way.discard(own)
            attempt.listeners.remove(listener)
            attempt.interrupters.remove(own.cancel)
    except (Exception, asyncio.CancelledError) as error:
        if (attempt.holds_permits or attempt.is_void) and not attempt.is_over:
            await outlast_threads(attempt, error)
        raise


def arguments_of(task: Task[..., Any], job: LeasedJob) -> tuple[list[Any], dict[str, Any]]:
    """Raises `Ended`."""
    text = job.input
    if job.input_content_type not in JSON_TYPES:
        text = b'"%b"' % base64.b64encode(text)
    try:
        value = task.signature.value_of(text, predates_upgrade=job.predates_upgrade)
        check_order_keys(task, text, value)
        return task.signature.split(value)
    except (BatonError, ValueError) as error:
        raise refused_input(str(error)) from None


def result_json(task: Task[..., Any], job: LeasedJob, value: object) -> bytes | None:
    """Raises `Ended`."""
    if value is None:
        return None
    try:
        return task.signature.result.encode_result(
            value,
            is_exact=EXACT_TAG in job.tags,
            keeps_subclasses=bool(job.run_id) and DECLARED_TAG not in job.tags,
        )
    except BatonError as error:
        # Not retried: the next attempt would repeat the work, and return the same invalid result.
        raise failed(job_error("invalid_result", error.message)) from None
