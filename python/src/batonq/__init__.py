"""Python SDK of Baton. See docs/python.md.

Names are imported on first use, so that a producer does not pay for the worker.
"""

from importlib import import_module
from typing import TYPE_CHECKING

__version__ = "0.2.0"

if TYPE_CHECKING:
    from .context import JobContext as JobContext
    from .context import JobInfo as JobInfo
    from .context import current_job as current_job
    from .duration import Duration as Duration
    from .errors import BatonError as BatonError
    from .errors import Cancelled as Cancelled
    from .errors import Fatal as Fatal
    from .errors import LeaseLost as LeaseLost
    from .errors import RateLimited as RateLimited
    from .errors import RetryAfter as RetryAfter
    from .errors import Snooze as Snooze
    from .errors import TimedOut as TimedOut
    from .errors import WorkerStopped as WorkerStopped
    from .gen.options import JobOptions as JobOptions
    from .gen.options import RetryPolicy as RetryPolicy
    from .gen.options import RunOptions as RunOptions
    from .tasks import Call as Call
    from .tasks import Limit as Limit
    from .tasks import Task as Task
    from .tasks import task as task
    from .worker.chunks import StreamWriter as StreamWriter
    from .worker.worker import Worker as Worker
else:
    _NAMES = {
        "context": "JobContext JobInfo current_job",
        "duration": "Duration",
        "errors": "BatonError Cancelled Fatal LeaseLost RateLimited RetryAfter Snooze TimedOut"
        " WorkerStopped",
        "gen.options": "JobOptions RetryPolicy RunOptions",
        "tasks": "Call Limit Task task",
        "worker.chunks": "StreamWriter",
        "worker.worker": "Worker",
    }
    _MODULES = {name: module for module, names in _NAMES.items() for name in names.split()}
    __all__ = sorted(_MODULES)

    def __getattr__(name: str) -> object:
        if name not in _MODULES:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        value = globals()[name] = getattr(import_module(f".{_MODULES[name]}", __name__), name)
        return value

    def __dir__() -> list[str]:
        return __all__
