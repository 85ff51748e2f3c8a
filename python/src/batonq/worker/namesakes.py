"""Detects task names that another worker defines with other code. A job could run either code."""

import inspect
import os
from collections.abc import Iterable
from contextlib import suppress

from ..discovery import file_that_defines
from ..errors import BatonError
from ..gen import wire
from ..warn_once import warn_once
from .settings import Settings


def judge_namesakes(settings: Settings, namesakes: Iterable[wire.Namesake]) -> BatonError | None:
    """Returns an error if two functions of this code base share a task name by accident.

    Any other clash only gets a warning, because the function may just have moved.
    """
    refusal, hello = None, settings.hello
    for other in namesakes:
        own = settings.tasks.get(other.task) or settings.functions[other.task]
        module, _, function = other.source.partition(":")
        file = file_that_defines(module, function, own.name)
        with suppress(OSError, TypeError):
            own_file = inspect.getfile(inspect.unwrap(own.function))
            if file and function == own.function.__name__ and os.path.samefile(file, own_file):
                continue
        problem = (
            f'{hello.sources.by_task[other.task]} defines "{own.name}", and so does {other.source} '
            f"on the worker {other.worker}; a job of that name can run either"
        )
        queue = next(task.queue for task in hello.tasks if task.name == other.task) or "default"
        # With `name=`, a program can give one task several implementations on purpose.
        is_accident = function == own.name == getattr(own.function, "__name__", "")
        if file and is_accident and queue in other.queues:
            message = f'{problem}. Give one another name, with name="..."'
            refusal = BatonError("invalid_argument", message)
        else:
            warn_once(f'{problem}. Unless it has moved, give one another name, with name="..."')
    return refusal
