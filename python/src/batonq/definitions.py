"""What a client reads of a task or a workflow.

`Task.enqueue` and `Workflow.start` call a client, and a client takes tasks and workflows. So that
the imports point one way, the client knows only these base classes.
"""

from abc import ABC, abstractmethod
from dataclasses import dataclass
from typing import Any
from weakref import WeakValueDictionary

from .gen.options import JobOptions, RunOptions
from .signature import Signature


class TaskDefinition[R](ABC):
    """A task that `@task` has made, whose result has the type `R`."""

    name: str
    signature: Signature
    options: JobOptions
    _settings: dict[str, Any]

    @abstractmethod
    def definition(self) -> dict[str, Any]:
        """What the server knows of the task, as REST takes it."""


class WorkflowDefinition[R](ABC):
    """A durable function that `@durable` has made, whose output has the type `R`."""

    name: str
    signature: Signature
    options: RunOptions

    @abstractmethod
    def definition(self) -> dict[str, Any]:
        """What the server knows of the workflow, as REST takes it."""


@dataclass(frozen=True)
class Call[R]:
    """A job that is not yet enqueued. `input` is its JSON value."""

    task: TaskDefinition[R]
    input: Any
    options: JobOptions


DEFINED: "dict[str, WeakValueDictionary[str, TaskDefinition[Any]]]" = {}
"""The tasks of this process, by name and source."""
