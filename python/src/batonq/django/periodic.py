"""Schedules in the project's time zone."""

from collections.abc import Callable, Mapping, Sequence
from typing import Any, Unpack

from django.conf import settings

from ..errors import refuse, shown
from ..schedule import ScheduleOptions
from .settings import has_backend


def periodic[T](
    *,
    name: str | None = None,
    args: Sequence[Any] = (),
    kwargs: Mapping[str, Any] | None = None,
    **options: Unpack[ScheduleOptions],
) -> Callable[[T], T]:
    """Adds a schedule to a task of Django or Baton, or to a workflow. Write it above `@task`."""

    def add(target: Any) -> Any:
        given: Any = {"time_zone": settings.TIME_ZONE, **options}
        if hasattr(type(target), "_is_work"):
            if "input" not in given:
                given["input"] = target.prepare(*args, **(kwargs or {})).input
            target.schedule(name=name, **given)
        elif not hasattr(target, "module_path"):
            refuse(f"periodic needs a task or workflow, got {shown(target)}; write it above @task")
        elif has_backend():
            from .backend import backends, input_of

            call = input_of(target, args, kwargs or {})
            own = {"input": call, "queue": target.queue_name, "priority": int(target.priority)}
            backends()[0].adopt(target).schedule(name=name, **{**own, **given})
        return target

    return add
