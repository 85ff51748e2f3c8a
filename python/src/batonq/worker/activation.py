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
        """Identifies the worker that runs this job. It can be a key of a `WeakKeyDictionary`."""

    @property
    def connection(self) -> int:
        """Counts the worker's connections. Between two, the database may have been restored."""

    @property
    def code_version(self) -> str | None:
        """None for a run in memory."""

    @property
    def result_bytes_max(self) -> int: ...

    @property
    def fatal(self) -> Sequence[Any]:
        """The errors that the worker treats as fatal, as `read_fatal` returns them."""

    @property
    def around_step(self) -> AroundStep | None: ...

    @property
    def log(self) -> logging.Logger:
        """The job's logger. Its `handle` method can be the value of `LOG_TARGET`."""

    @property
    def stop_reason(self) -> Exception | None: ...

    @property
    def is_draining(self) -> bool: ...

    @property
    def has_lease(self) -> bool: ...

    @property
    def is_expired(self) -> bool:
        """Whether the lease is expired, and the function wants its steps aborted in that case."""

    @property
    def waits_out_outages(self) -> bool:
        """The job still runs, and the calls that its steps make to Baton wait through outages."""

    @property
    def predates_upgrade(self) -> bool: ...

    @property
    def has_streams(self) -> bool:
        """Whether the run uses streams. Then each step attempt must void its earlier chunks."""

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
        """Sends the records to the server, and returns its acknowledgement.

        Only one call may be in flight. If it raises, the caller must end the job with that error.
        `is_idle`: no step runs or must start. `awaits_call`: the function cannot continue until one
        of the calls in these records has ended.
        """

    def open_chunks(self, step: str) -> "Chunks":
        """Opens the stream buffer for one attempt of a step. Any thread may call it."""

    async def call(self, function: Callable[..., Any], /, *args: Any, **kwargs: Any) -> Any:
        """Runs user code with the caller's context variables: `def` in a thread, else on the loop.

        An awaitable result is awaited. Cancelling this abandons and interrupts the thread.
        """

    def wake(self, awaited_ms: int) -> None:
        """Asks the server for a new job, when a suspended function has continued by itself."""


@runtime_checkable
class Function(Protocol):
    """A durable function, as its worker sees it."""

    @property
    def name(self) -> str: ...

    @property
    def function(self) -> Callable[..., Any]: ...

    @property
    def schedules(self) -> Mapping[str, dict[str, Any]]:
        """The function's schedules by name, as `add_schedule` has stored them."""

    @property
    def removed(self) -> Sequence[str]:
        """The steps that the code has removed. The server wakes the runs that wait in them."""

    @property
    def _events(self) -> Declaration: ...

    @property
    def _abort_on_lease_expiry(self) -> bool | None: ...

    def definition(self) -> dict[str, Any]:
        """The workflow's definition. The worker registers it before any job runs."""

    def task_definition(self) -> dict[str, Any]:
        """The definition of the task `function:NAME`, in the form of `Task.definition`."""
