"""The interface between a worker and its durable functions. All of it runs on the worker's loop."""

import logging
from collections.abc import Callable, Mapping, Sequence
from typing import TYPE_CHECKING, Any, Protocol, runtime_checkable

from ..app_events.declaration import Declaration
from ..context import AroundStep, JobInfo
from ..gen.wire import CheckpointAck, NewStepRecord, PlanRequest

if TYPE_CHECKING:
    from .chunks import Chunks

FUNCTION_PREFIX = "function:"


class Activation(Protocol):
    """One job of a durable function. Stored and encrypted values never reach the function."""

    @property
    def info(self) -> JobInfo: ...

    @property
    def run_id(self) -> str: ...

    @property
    def worker(self) -> object:
        """The same for all jobs of one worker. It can be a weak key."""

    @property
    def connection(self) -> int:
        """Grows with each connection, behind which the database may have been restored."""

    @property
    def code_version(self) -> str | None:
        """None for a run in memory."""

    @property
    def result_bytes_max(self) -> int: ...

    @property
    def fatal(self) -> Sequence[Any]:
        """Of the worker, from `read_fatal`."""

    @property
    def around_step(self) -> AroundStep | None: ...

    @property
    def log(self) -> logging.Logger:
        """Its `handle` is a `LOG_TARGET`."""

    @property
    def stop_reason(self) -> Exception | None: ...

    @property
    def is_draining(self) -> bool: ...

    @property
    def has_lease(self) -> bool: ...

    @property
    def is_expired(self) -> bool:
        """The lease has expired and is not confirmed again, and steps must be aborted for that."""

    @property
    def waits_out_outages(self) -> bool:
        """The job still runs, and the calls that its steps make to Baton wait through outages."""

    @property
    def predates_upgrade(self) -> bool: ...

    @property
    def has_streams(self) -> bool:
        """Each attempt of a step must announce itself, to void earlier chunks."""

    def fits(self, timeout_ms: int) -> bool:
        """Whether a step with this timeout would end before the worker's deadline."""

    def on_stop(self, callback: Callable[[Exception], object]) -> None:
        """Calls back once, when there is a `stop_reason`."""

    def on_expiry(self, callback: Callable[[], object]) -> None:
        """Calls back each time that `is_expired` becomes true."""

    async def checkpoint(
        self,
        revision: int,
        records: Sequence[NewStepRecord],
        *,
        is_idle: bool = False,
        awaits_call: bool = False,
        plan_request: PlanRequest | None = None,
    ) -> CheckpointAck:
        """One at a time. What it raises must end the job unchanged.

        `is_idle`: no step runs or must start. `awaits_call`: nothing can happen until one of these
        records' calls ends.
        """

    def open_chunks(self, step: str) -> "Chunks":
        """Begins what one attempt of a step writes to streams. Any thread may call it."""

    async def call(self, function: Callable[..., Any], /, *args: Any, **kwargs: Any) -> Any:
        """Runs user code with the caller's context variables: `def` in a thread, else on the loop.

        An awaitable result is awaited. Cancelling this abandons and interrupts the thread.
        """

    def wake(self, awaited_ms: int) -> None:
        """After the job: the suspended function has gone on, and needs a new job."""


@runtime_checkable
class Function(Protocol):
    """A durable function, as its worker sees it."""

    @property
    def name(self) -> str: ...

    @property
    def function(self) -> Callable[..., Any]: ...

    @property
    def schedules(self) -> Mapping[str, dict[str, Any]]:
        """By name, from `add_schedule`."""

    @property
    def removed(self) -> Sequence[str]:
        """The server wakes the runs that wait in one of these."""

    @property
    def _events(self) -> Declaration: ...

    @property
    def _abort_on_lease_expiry(self) -> bool | None: ...

    def definition(self) -> dict[str, Any]:
        """The workflow's definition. The worker registers it before any job runs."""

    def task_definition(self) -> dict[str, Any]:
        """That of its task `function:NAME`, in the form of `Task.definition`."""
