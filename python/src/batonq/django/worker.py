"""The tasks and queues of a Django project's worker."""

import sys
from collections.abc import Sequence
from importlib import import_module
from types import ModuleType
from typing import Any

from django.apps import apps
from django.utils.module_loading import autodiscover_modules

from ..discovery import loaded_members_of, run_lazy_imports
from .connections import like_a_request
from .settings import has_backend

__all__ = ["discover", "like_a_request", "queues_of"]

_MODULES = ("tasks", "workflows")


def discover(modules: Sequence[str]) -> list[Any]:
    """Finds tasks and workflows in these modules, and in `tasks` and `workflows` of each app."""
    autodiscover_modules(*_MODULES)
    for module in modules:
        import_module(module)
    of_apps = [f"{app.name}.{module}" for app in apps.get_app_configs() for module in _MODULES]
    prefixes = tuple(f"{module}." for module in [*modules, *of_apps])
    loaded = _loaded_below(prefixes)
    # `using` makes copies of a task, so deduplicate by name and function.
    found = {(one.name, one.function): one for it in loaded[::-1] for one in loaded_members_of(it)}
    if not has_backend():
        return list(found.values())
    from .backend import TASKS

    return [*found.values(), *TASKS.values()]


def _loaded_below(prefixes: tuple[str, ...]) -> list[ModuleType]:
    """The lazy imports of these modules can load more of them, which have lazy imports too."""
    done: set[int] = set()
    while True:
        loaded = [it for name, it in sys.modules.copy().items() if f"{name}.".startswith(prefixes)]
        waiting = [one for one in loaded if one and id(one) not in done]
        if not waiting:
            return loaded
        for one in waiting:
            done.add(id(one))
            run_lazy_imports(one)


def queues_of(tasks: Sequence[Any]) -> list[str]:
    """Returns the queues of the tasks and workflows, plus the `QUEUES` of Baton's backends."""
    definitions = [task.definition() for task in tasks]
    queues = {"default", *(one.get("function", one).get("queue", "default") for one in definitions)}
    queues.update(*(task._events.queues for task in tasks))
    if has_backend():
        from .backend import backends

        queues.update(*(one.queues for one in backends()))
    return sorted(queues)
