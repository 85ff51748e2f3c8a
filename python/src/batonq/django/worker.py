"""What the worker of a Django project needs: its tasks, and healthy database connections."""

import asyncio
import sys
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from importlib import import_module
from typing import Any

import django
from asgiref.sync import SyncToAsync
from django.apps import apps
from django.db import close_old_connections, reset_queries
from django.utils.module_loading import autodiscover_modules

from .. import Task, Workflow

_MODULES = ("tasks", "workflows")


def discover(modules: Sequence[str]) -> list[Any]:
    """Finds tasks and workflows in these modules, and in `tasks` and `workflows` of each app."""
    autodiscover_modules(*_MODULES)
    for module in modules:
        import_module(module)
    of_apps = [f"{app.name}.{module}" for app in apps.get_app_configs() for module in _MODULES]
    prefixes = tuple(f"{module}." for module in [*modules, *of_apps])
    found: dict[object, Any] = {}
    for name, loaded in sys.modules.copy().items():
        for value in vars(loaded).values() if f"{name}.".startswith(prefixes) else ():
            # By its type, because `isinstance` would evaluate Django's lazy objects.
            if issubclass(type(value), Task | Workflow):
                found.setdefault((value.name, value.function), value)  # `using` makes copies.
    if django.VERSION < (6,):
        return list(found.values())
    from .backend import TASKS

    return [*found.values(), *TASKS.values()]


def queues_of(tasks: Sequence[Any]) -> list[str]:
    """Those of the tasks and workflows, and the `QUEUES` of Baton's backends."""
    definitions = [task.definition() for task in tasks]
    queues = {"default", *(one.get("function", one).get("queue", "default") for one in definitions)}
    if django.VERSION >= (6,):
        from django.tasks import task_backends

        from .backend import BatonBackend

        queues.update(*(one.queues for one in task_backends.all() if isinstance(one, BatonBackend)))
    return sorted(queues)


@contextmanager
def like_a_request() -> Iterator[None]:
    """Closes broken and expired connections before and after a job."""
    _clean_up()
    try:
        yield
    finally:
        _clean_up()


def _clean_up() -> None:
    try:
        asyncio.get_running_loop()
    except RuntimeError:
        reset_queries()
        close_old_connections()
    else:
        # The ORM's async methods run in this one thread, in order.
        SyncToAsync.single_thread_executor.submit(_clean_up)
