"""Runs a task of Django as a job: with its context and its signals."""

import os
import socket
from collections.abc import Callable
from inspect import iscoroutinefunction
from traceback import format_exception
from typing import Any, TypedDict

from asgiref.sync import sync_to_async
from django.tasks.base import TaskContext, TaskError, TaskResultStatus
from django.tasks.signals import task_finished, task_started
from django.utils import timezone
from django.utils.json import normalize_json
from pydantic import with_config

from ..client.remote import OUTBOX_PREFIX
from ..context import current_job
from ..errors import Cancelled, Fatal, LeaseLost, RateLimited, RetryAfter, Snooze, WorkerStopped
from .connections import like_a_request
from .results import new_result, update


@with_config({"extra": "forbid"})
class Arguments(TypedDict, total=False):
    args: list[Any]
    kwargs: dict[str, Any]


def handler_of(task: Any) -> Callable[..., Any]:
    def run(call: Arguments | None = None, /) -> Any:
        attempt = _Attempt(task, call)
        try:
            return attempt.succeed(attempt.call())
        except BaseException as error:
            attempt.fail(error)
            raise

    async def arun(call: Arguments | None = None, /) -> Any:
        async with like_a_request():
            attempt = await sync_to_async(_Attempt)(task, call)
            try:
                return await sync_to_async(attempt.succeed)(await attempt.call())
            except BaseException as error:
                await sync_to_async(attempt.fail)(error)
                raise

    handler = arun if iscoroutinefunction(task.func) else run
    handler.__doc__, handler.__module__ = task.func.__doc__, task.func.__module__
    handler.__qualname__ = task.func.__qualname__
    return handler


class _Attempt:
    """Sends an attempt's signals with `send_robust`: a receiver must not make the job repeat."""

    def __init__(self, task: Any, call: Arguments | None) -> None:
        self._job = current_job()
        job, now = self._job.info, timezone.now()
        self._is_last = job.failure_count + 1 >= job.max_attempts
        self._sender = type(task.get_backend())
        self._result = new_result(
            task,
            next((tag for tag in job.tags if tag.startswith(OUTBOX_PREFIX)), job.id),
            call,
            status=TaskResultStatus.RUNNING,
            enqueued_at=job.created_at,
            started_at=now,
            last_attempted_at=now,
            # Django counts attempts by this list. Only `refresh()` knows the earlier workers.
            worker_ids=[*[""] * (job.attempt - 1), f"{socket.gethostname()}-{os.getpid()}"],
        )
        task_started.send_robust(self._sender, task_result=self._result)

    def call(self) -> Any:
        result = self._result
        context: list[Any] = [TaskContext(task_result=result)] if result.task.takes_context else []
        return result.task.func(*context, *result.args, **result.kwargs)

    def succeed(self, returned: Any) -> Any:
        try:
            value = normalize_json(returned)
        except (TypeError, ValueError) as error:
            # A retry would repeat the work, and fail again.
            raise Fatal(f"result must be JSON: {error}", code="invalid_result") from None
        self._finish(status=TaskResultStatus.SUCCESSFUL, _return_value=value)
        return value

    def fail(self, error: BaseException) -> None:
        # An interrupted handler gets an error such as CancelledError, so report the stop reason.
        error = error if isinstance(error, Exception) else self._job.stop_reason or error
        is_counted = not isinstance(error, Snooze | RateLimited | LeaseLost | WorkerStopped)
        is_asked = isinstance(error, RetryAfter | Snooze | RateLimited)
        is_in_doubt = self._job.info.is_at_most_once and not is_asked
        if isinstance(error, Fatal | Cancelled) or is_in_doubt or (is_counted and self._is_last):
            path = f"{type(error).__module__}.{type(error).__qualname__}"
            told = TaskError(exception_class_path=path, traceback="".join(format_exception(error)))
            self._finish(status=TaskResultStatus.FAILED, errors=[told])

    def _finish(self, **facts: Any) -> None:
        update(self._result, finished_at=timezone.now(), **facts)
        task_finished.send_robust(self._sender, task_result=self._result)
