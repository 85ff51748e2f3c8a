"""Python SDK of Baton. See docs/python.md.

Names are imported on first use, so that a producer does not pay for the worker.
"""

from importlib import import_module
from typing import TYPE_CHECKING

__version__ = "0.7.0"

if TYPE_CHECKING:
    from .app_events.declaration import CancelOn as CancelOn
    from .app_events.declaration import On as On
    from .app_events.declaration import SignalOn as SignalOn
    from .batch import Batch as Batch
    from .batch import BatchItem as BatchItem
    from .client import AsyncClient as AsyncClient
    from .client import AsyncJobHandle as AsyncJobHandle
    from .client import AsyncRunHandle as AsyncRunHandle
    from .client import Client as Client
    from .client import JobHandle as JobHandle
    from .client import RunHandle as RunHandle
    from .client import configure as configure
    from .client import default_async_client as default_async_client
    from .client import default_client as default_client
    from .client.app_events import AppEvent as AppEvent
    from .client.app_events import AppSubscription as AppSubscription
    from .client.app_events import EmittedAppEvent as EmittedAppEvent
    from .client.management import BulkChange as BulkChange
    from .client.management import JobFilter as JobFilter
    from .client.repairs import Decision as Decision
    from .client.submissions import Key as Key
    from .client.views import Job as Job
    from .client.views import JobFailedError as JobFailedError
    from .client.views import Run as Run
    from .client.views import RunFailedError as RunFailedError
    from .client.views import StreamChunk as StreamChunk
    from .client.views import StreamEnd as StreamEnd
    from .client.views import StreamReset as StreamReset
    from .context import JobContext as JobContext
    from .context import JobInfo as JobInfo
    from .context import StepContext as StepContext
    from .context import StepInfo as StepInfo
    from .context import current_job as current_job
    from .dashboard.asgi import asgi_dashboard as asgi_dashboard
    from .dashboard.asgi import asgi_public_routes as asgi_public_routes
    from .dashboard.wsgi import wsgi_dashboard as wsgi_dashboard
    from .dashboard.wsgi import wsgi_public_routes as wsgi_public_routes
    from .definitions import Call as Call
    from .duration import Duration as Duration
    from .embed.clients import AsyncEmbeddedBaton as AsyncEmbeddedBaton
    from .embed.clients import EmbeddedBaton as EmbeddedBaton
    from .embed.clients import aembed_baton as aembed_baton
    from .embed.clients import embed_baton as embed_baton
    from .errors import BatonError as BatonError
    from .errors import Cancelled as Cancelled
    from .errors import Fatal as Fatal
    from .errors import LeaseLost as LeaseLost
    from .errors import RateLimited as RateLimited
    from .errors import RetryAfter as RetryAfter
    from .errors import Snooze as Snooze
    from .errors import TimedOut as TimedOut
    from .errors import WorkerStopped as WorkerStopped
    from .failure_hook import FailureHookOptions as FailureHookOptions
    from .failure_hook import JobFailure as JobFailure
    from .functions.attempt import current_step as current_step
    from .functions.context import Approval as Approval
    from .functions.context import ReceivedMessage as ReceivedMessage
    from .functions.context import WorkflowContext as WorkflowContext
    from .functions.decorators import durable as durable
    from .functions.failures import StepFailed as StepFailed
    from .functions.program import RaceResult as RaceResult
    from .functions.specs import StepLimit as StepLimit
    from .functions.specs import UndoByCall as UndoByCall
    from .functions.specs import UndoByKey as UndoByKey
    from .functions.specs import WorkflowName as WorkflowName
    from .functions.step_future import StepFuture as StepFuture
    from .functions.workflow import RunCall as RunCall
    from .functions.workflow import Workflow as Workflow
    from .gen.options import JobOptions as JobOptions
    from .gen.options import RetryPolicy as RetryPolicy
    from .gen.options import RunOptions as RunOptions
    from .middleware import PendingJob as PendingJob
    from .secret_text import secret as secret
    from .tasks import Limit as Limit
    from .tasks import Task as Task
    from .tasks import task as task
    from .values import AesCodec as AesCodec
    from .values import Codec as Codec
    from .worker.chunks import StreamWriter as StreamWriter
    from .worker.worker import Worker as Worker
else:
    _NAMES = {
        "batch": "Batch BatchItem",
        "app_events.declaration": "CancelOn On SignalOn",
        "client": "AsyncClient AsyncJobHandle AsyncRunHandle Client JobHandle RunHandle configure"
        " default_async_client default_client",
        "client.app_events": "AppEvent AppSubscription EmittedAppEvent",
        "client.submissions": "Key",
        "client.management": "BulkChange JobFilter",
        "client.repairs": "Decision",
        "client.views": "Job JobFailedError Run RunFailedError StreamChunk StreamEnd StreamReset",
        "values": "AesCodec Codec",
        "context": "JobContext JobInfo StepContext StepInfo current_job",
        "dashboard.asgi": "asgi_dashboard asgi_public_routes",
        "dashboard.wsgi": "wsgi_dashboard wsgi_public_routes",
        "definitions": "Call",
        "duration": "Duration",
        "embed.clients": "AsyncEmbeddedBaton EmbeddedBaton aembed_baton embed_baton",
        "errors": "BatonError Cancelled Fatal LeaseLost RateLimited RetryAfter Snooze TimedOut"
        " WorkerStopped",
        "failure_hook": "FailureHookOptions JobFailure",
        "functions.attempt": "current_step",
        "functions.context": "Approval ReceivedMessage WorkflowContext",
        "functions.decorators": "durable",
        "functions.failures": "StepFailed",
        "functions.program": "RaceResult",
        "functions.specs": "StepLimit UndoByCall UndoByKey WorkflowName",
        "functions.step_future": "StepFuture",
        "functions.workflow": "RunCall Workflow",
        "gen.options": "JobOptions RetryPolicy RunOptions",
        "middleware": "PendingJob",
        "secret_text": "secret",
        "tasks": "Limit Task task",
        "worker.chunks": "StreamWriter",
        "worker.worker": "Worker",
    }
    _MODULES = {name: module for module, names in _NAMES.items() for name in names.split()}
    __all__ = sorted(_MODULES)

    def __getattr__(name: str) -> object:
        if name == "workflow":
            # After an AttributeError, `from batonq import workflow` would not show this message.
            raise ImportError("batonq has no @workflow. Define the function with @durable.")
        if name not in _MODULES:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        value = globals()[name] = getattr(import_module(f".{_MODULES[name]}", __name__), name)
        return value

    def __dir__() -> list[str]:
        return __all__
