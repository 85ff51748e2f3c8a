"""The interfaces through which a handler or step reads its attempt and reports progress."""

import logging
from collections.abc import Awaitable, Callable
from contextlib import AbstractAsyncContextManager, AbstractContextManager
from contextvars import ContextVar
from dataclasses import dataclass
from datetime import datetime
from typing import TYPE_CHECKING, Any, Protocol

from .duration import Duration

if TYPE_CHECKING:
    from .worker.chunks import StreamWriter


@dataclass(frozen=True)
class JobInfo:
    id: str
    attempt: int
    """From 1. It grows with each delivery, so it can fence your own writes."""
    task: str
    queue: str
    namespace: str
    tags: tuple[str, ...]
    priority: int
    created_at: datetime
    max_attempts: int
    failure_count: int
    """Failed attempts before this one."""
    run_id: str | None
    is_at_most_once: bool = False
    """True if the job or its task has `idempotent=False`."""


class JobContext(Protocol):
    """One attempt of a job. Any thread may use it."""

    @property
    def info(self) -> JobInfo: ...

    @property
    def id(self) -> str: ...

    @property
    def attempt(self) -> int: ...

    @property
    def idempotency_key(self) -> str:
        """The same in all attempts. Pass it to APIs that deduplicate requests."""
        ...

    @property
    def log(self) -> logging.Logger:
        """Writes to the job's log at any level, also from other threads. `extra` gives fields."""
        ...

    @property
    def stop_reason(self) -> Exception | None:
        """`Cancelled`, `TimedOut`, `LeaseLost` or `WorkerStopped`, once the attempt must stop."""
        ...

    def raise_if_stopped(self) -> None:
        """Raises the `stop_reason`, if there is one."""

    def sleep(self, duration: Duration) -> None:
        """`time.sleep` for `def` handlers. A stop interrupts it with the `stop_reason`."""

    def report_usage(self, units: float, *, limit: str = "") -> None:
        """Reports the units that this attempt has really used, such as a model's tokens.

        When the attempt ends, a rate is charged or refunded the difference from its `permits`.
        Several reports add up. Without `limit`, all limits are meant that have a rate and set
        `permits`. See docs/limits.md#weighted-rates.
        """

    def progress(self, value: object) -> None:
        """Reports progress as JSON, up to 16 KiB. The latest value wins. Counts as a heartbeat."""

    def heartbeat(self) -> None:
        """Says that the handler is alive, for tasks with a `heartbeat_timeout`."""

    def stream(self, name: str) -> "StreamWriter":
        """Opens a stream of the job, or of its run. A new attempt discards this one's chunks."""
        ...

    def save_checkpoint(self, value: object) -> None:
        """Saves plain JSON of up to 64 KiB for later attempts, and returns when it is committed.

        It counts as a heartbeat. Raises `LeaseLost` if the attempt is over.
        """

    async def asave_checkpoint(self, value: object) -> None:
        """`save_checkpoint` for `async def` handlers."""

    def load_checkpoint(self) -> Any:
        """The latest checkpoint of any attempt of the job, or None."""

    async def aload_checkpoint(self) -> Any:
        """`load_checkpoint` for `async def` handlers."""

    def transaction[R](
        self,
        name: str,
        begin: Callable[[], Any],
        code: Callable[..., R],
        /,
        *args: Any,
        returns: Any = None,
    ) -> R:
        """Runs `code(tx, *args)` in `with begin() as tx`, which commits once for this job and name.

        A later attempt gets the stored result instead. See docs/reliable-handlers.md.
        """
        ...

    def atransaction[R](
        self,
        name: str,
        begin: Callable[[], Any],
        code: Callable[..., Awaitable[R]],
        /,
        *args: Any,
        returns: Any = None,
    ) -> Awaitable[R]:
        """`transaction` for `async def` code and an asynchronous database."""
        ...


class StepContext(Protocol):
    """One attempt of a step, as the step's code sees it. Any thread may use it."""

    @property
    def attempt(self) -> int:
        """From 1. An attempt that was lost with its worker is repeated with the same number."""
        ...

    @property
    def idempotency_key(self) -> str:
        """The same in all attempts. It changes only when the step must repeat its effect."""
        ...

    @property
    def log(self) -> logging.Logger:
        """Writes to the run's log."""
        ...

    @property
    def stop_reason(self) -> Exception | None:
        """Set when the attempt times out or is cancelled, or its run or worker is stopped."""
        ...

    def raise_if_stopped(self) -> None:
        """Raises the `stop_reason`, if there is one."""

    def stream(self, name: str) -> "StreamWriter":
        """Opens a stream of the run. A new attempt discards this one's chunks."""
        ...

    def report_usage(self, units: float, *, limit: str = "") -> None:
        """Reports the units that this attempt has really used, such as a model's tokens.

        When the attempt ends, a rate is charged or refunded the difference from its `permits`.
        Several reports add up. Without `limit`, all limits are meant that have a rate and set
        `permits`. See docs/limits.md#weighted-rates.
        """

    def progress(self, value: object) -> None:
        """Reports progress as JSON of up to 16 KiB. The latest value wins."""


class StepInfo(StepContext, Protocol):
    """An attempt of a step, for `around_step`."""

    @property
    def name(self) -> str:
        """As in the history, such as `charge~2` or `charge.compensate`."""
        ...

    @property
    def workflow(self) -> str: ...

    @property
    def run_id(self) -> str: ...


AroundStep = Callable[
    [StepInfo], AbstractContextManager[object] | AbstractAsyncContextManager[object]
]

CURRENT_JOB: ContextVar[JobContext] = ContextVar("baton_job")

LOG_TARGET: ContextVar[Callable[[logging.LogRecord], object] | None] = ContextVar(
    "baton_log", default=None
)
"""Receives the records of every logger in this context, and writes them to the job's log."""


def current_job() -> JobContext:
    """The job of the calling handler. Raises `LookupError` elsewhere."""
    job = CURRENT_JOB.get(None)
    if job is None:
        raise LookupError("current_job() works only in a task that a worker runs")
    return job
