"""Tests of batch handlers."""

import inspect
from collections.abc import Iterable
from contextvars import copy_context
from typing import Any

from ..batch import BatchItem, call_handler
from ..context import CURRENT_JOB
from ..errors import refuse
from ..marks import read_marked
from ..tasks import Task
from ..worker.held_batch import item_of
from .eager import _leased, _wait_for
from .eager_job import EagerJob


def run_batch[In, Out](task: Task[[In], Out], inputs: Iterable[In]) -> list[Out | Exception]:
    """Calls the handler once, without a server. Returns the result or the error of each input."""
    handler = task._batch_handler or refuse(f'task "{task.name}" has no batch; call it')
    items: list[BatchItem] = []
    for input in inputs:
        job = _leased(task, {"input": task.prepare(input).input})
        job.attempt = 1
        items.append(item_of(task, EagerJob(job, "default"), job))

    def call() -> Exception | None:
        CURRENT_JOB.set(items[0].job)
        try:
            if inspect.isawaitable(value := call_handler(handler, items)):
                _wait_for(value)
        except Exception as error:
            return error
        return None

    def outcome_of(item: BatchItem) -> Any:
        try:
            text = item._result(raised)
            return text and task.signature.result_of(read_marked(text))
        except Exception as error:
            return error

    raised = copy_context().run(call) if items else None
    return [outcome_of(item) for item in items]
