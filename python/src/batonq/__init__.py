"""Python SDK of Baton. See docs/python.md.

Names are imported on first use, so that a producer does not pay for the worker.
"""

from typing import TYPE_CHECKING

lazy from .app_events.declaration import CancelOn, On, SignalOn
lazy from .batch import Batch, BatchItem
lazy from .client import (
    AsyncClient,
    AsyncJobHandle,
    AsyncRunHandle,
    Client,
    JobHandle,
    RunHandle,
    configure,
    default_async_client,
    default_client,
)
lazy from .client.app_events import AppEvent, AppSubscription, EmittedAppEvent
lazy from .client.management import BulkChange, JobFilter
lazy from .client.repairs import Decision
lazy from .client.submissions import Key
lazy from .client.views import (
    Job,
    JobFailedError,
    Run,
    RunFailedError,
    StreamChunk,
    StreamEnd,
    StreamReset,
)
lazy from .context import JobContext, JobInfo, StepContext, StepInfo, current_job
lazy from .dashboard.asgi import asgi_dashboard, asgi_public_routes
lazy from .dashboard.wsgi import wsgi_dashboard, wsgi_public_routes
lazy from .definitions import Call
lazy from .duration import Duration
lazy from .embed.clients import AsyncEmbeddedBaton, EmbeddedBaton, aembed_baton, embed_baton
lazy from .errors import (
    BatonError,
    Cancelled,
    Fatal,
    LeaseLost,
    RateLimited,
    RetryAfter,
    Snooze,
    TimedOut,
    WorkerStopped,
)
lazy from .failure_hook import FailureHookOptions, JobFailure
lazy from .functions.attempt import current_step
lazy from .functions.context import Approval, ReceivedMessage, WorkflowContext
lazy from .functions.decorators import durable
lazy from .functions.failures import StepFailed
lazy from .functions.program import RaceResult
lazy from .functions.specs import StepLimit, UndoByCall, UndoByKey, WorkflowName
lazy from .functions.step_future import StepFuture
lazy from .functions.workflow import RunCall, Workflow
lazy from .gen.options import JobOptions, RetryPolicy, RunOptions
lazy from .middleware import PendingJob
lazy from .secret_text import secret
lazy from .tasks import Limit, Task, task
lazy from .values import AesCodec, Codec
lazy from .worker.chunks import StreamWriter
lazy from .worker.worker import Worker

__version__ = "0.7.0"

__all__ = [
    "AesCodec",
    "AppEvent",
    "AppSubscription",
    "Approval",
    "AsyncClient",
    "AsyncEmbeddedBaton",
    "AsyncJobHandle",
    "AsyncRunHandle",
    "Batch",
    "BatchItem",
    "BatonError",
    "BulkChange",
    "Call",
    "CancelOn",
    "Cancelled",
    "Client",
    "Codec",
    "Decision",
    "Duration",
    "EmbeddedBaton",
    "EmittedAppEvent",
    "FailureHookOptions",
    "Fatal",
    "Job",
    "JobContext",
    "JobFailedError",
    "JobFailure",
    "JobFilter",
    "JobHandle",
    "JobInfo",
    "JobOptions",
    "Key",
    "LeaseLost",
    "Limit",
    "On",
    "PendingJob",
    "RaceResult",
    "RateLimited",
    "ReceivedMessage",
    "RetryAfter",
    "RetryPolicy",
    "Run",
    "RunCall",
    "RunFailedError",
    "RunHandle",
    "RunOptions",
    "SignalOn",
    "Snooze",
    "StepContext",
    "StepFailed",
    "StepFuture",
    "StepInfo",
    "StepLimit",
    "StreamChunk",
    "StreamEnd",
    "StreamReset",
    "StreamWriter",
    "Task",
    "TimedOut",
    "UndoByCall",
    "UndoByKey",
    "Worker",
    "WorkerStopped",
    "Workflow",
    "WorkflowContext",
    "WorkflowName",
    "aembed_baton",
    "asgi_dashboard",
    "asgi_public_routes",
    "configure",
    "current_job",
    "current_step",
    "default_async_client",
    "default_client",
    "durable",
    "embed_baton",
    "secret",
    "task",
    "wsgi_dashboard",
    "wsgi_public_routes",
]

# With this function, a type checker would accept every name.
if not TYPE_CHECKING:

    def __getattr__(name: str) -> object:
        if name == "workflow":
            # After an AttributeError, `from batonq import workflow` would not show this message.
            raise ImportError("batonq has no @workflow. Define the function with @durable.")
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
