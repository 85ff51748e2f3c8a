"""The backend of `django.tasks`."""

from typing import Any

from django.apps import apps
from django.core import checks
from django.tasks import task_backends
from django.tasks.backends.base import BaseTaskBackend
from django.tasks.signals import task_enqueued
from django.utils import timezone
from django.utils.json import normalize_json

from ..client import default_client
from ..client.http.transport import SUBSTITUTES
from ..gen.options import JobOptions
from ..outbox.entries import job_entry
from ..signature import signature_of
from ..tasks import Task
from . import outbox
from .handlers import handler_of
from .results import django_task, new_result, read_result

# Django has no registry of tasks, and makes a backend for each thread.
TASKS: dict[str, Task[..., Any]] = {}
"""Baton's task for each task of Django that was imported, by its dotted path."""


class BatonBackend(BaseTaskBackend):
    """Inside `atomic()`, a task is enqueued if and only if the transaction commits.

    `OPTIONS` has options of `batonq.task` by the dotted path of a task, or by `*` for all.
    """

    supports_defer = True
    supports_async_task = True
    supports_get_result = True
    supports_priority = True

    def validate_task(self, task: Any) -> None:
        """Validates and registers a task. Django calls this whenever one is defined or changed."""
        super().validate_task(task)
        self.adopt(task)

    def adopt(self, task: Any) -> Task[..., Any]:
        """Returns the Baton task for a Django task, even if that task names another backend."""
        if task.module_path not in TASKS:
            options: Any = {
                **self.options.get("*", {}),
                **self.options.get(task.module_path, {}),
                "name": task.module_path,
                "queue": task.queue_name,
            }
            own: Task[..., Any] = Task(handler_of(task), options)
            own._finder = f"{__name__}:{task_at.__name__}"
            TASKS[task.module_path] = own
        return TASKS[task.module_path]

    def enqueue(self, task: Any, args: Any, kwargs: Any) -> Any:
        """Enqueues a task. Outside a transaction, raises `BatonError` if the submit fails."""
        self.validate_task(task)
        call = input_of(task, args, kwargs)
        client, own = default_client(), TASKS[task.module_path]
        options: JobOptions = {"queue": task.queue_name, "priority": int(task.priority)}
        if at := task.run_after:
            options["run_at"] = at if timezone.is_aware(at) else timezone.make_aware(at)
        if outbox.is_in_transaction() and not SUBSTITUTES:
            result_id = outbox.insert_tagged(job_entry(client._api.settings, own, call, options))
        else:
            result_id = client.enqueue(own, call, **options).id
        result = new_result(task, result_id, call, enqueued_at=timezone.now())
        # `send_robust`, because a receiver's error would make the caller enqueue the job again.
        task_enqueued.send_robust(type(self), task_result=result)
        return result

    def get_result(self, result_id: str) -> Any:
        """Raises `TaskResultDoesNotExist`, also after a rollback or the job's retention."""
        return read_result(self.alias, result_id)

    def check(self, **kwargs: Any) -> list[checks.CheckMessage]:
        """Reports a missing `batonq.django` app, which has the outbox and the worker command."""
        if apps.is_installed("batonq.django"):
            return []
        return [checks.Error('Add "batonq.django" to INSTALLED_APPS.', id="baton.E001")]


def input_of(task: Any, args: Any, kwargs: Any) -> Any:
    """Returns the job's input. Raises `TypeError` at once if the arguments do not fit the task."""
    context = [None] if task.takes_context else []
    signature_of(task.func, follow_wrapped=False).bind(*context, *args, **kwargs)
    return normalize_json({"args": args, "kwargs": kwargs})


def backends() -> list[BatonBackend]:
    return [one for one in task_backends.all() if isinstance(one, BatonBackend)]


def task_at(path: str) -> Task[..., Any]:
    """Imports a task of Django. Raises `ImportError` if there is none."""
    if path not in TASKS and (found := django_task(path)):
        backends()[0].adopt(found)
    if path not in TASKS:
        raise ImportError(f"{path} is not a task of django.tasks")
    return TASKS[path]
