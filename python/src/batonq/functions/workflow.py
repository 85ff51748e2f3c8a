"""A durable function: an `async def` that survives crashes, because its steps are recorded."""

import copy
import inspect
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import (
    TYPE_CHECKING,
    Annotated,
    Any,
    Literal,
    Required,
    Self,
    TypedDict,
    Unpack,
)

from ..app_events.declaration import CancelOn, Declaration, SignalOn, Starts, without_events
from ..definitions import WorkflowDefinition
from ..duration import Duration
from ..errors import refuse, shown
from ..gen.options import FunctionJobOptions, RunOptions
from ..options import read_options, read_part
from ..schedule import ScheduleOptions, add_schedule
from ..signature import Signature, signature_of

if TYPE_CHECKING:
    from ..client import AsyncClient, AsyncRunHandle, Client, RunHandle


#: The default timeout of a step, so that a step which succeeds after a cancel is still recorded.
_CANCEL_GRACE_MS = 3_600_000


class WorkflowLimit(TypedDict, total=False):
    """How many runs may run at the same time. `key` is a template such as `${input.customer}`."""

    count: Required[int]
    key: str
    when_full: Literal["wait", "refuse", "drop", "replace"]


class _DefinitionOptions(TypedDict, total=False):
    name: Annotated[str, 1, 119]
    """Default: the name of the function."""
    description: str
    timeout: Duration
    limit: WorkflowLimit
    notify: Sequence[str]
    on_failure: str
    pin: bool
    """A run stays on the code version that began it, until it is moved."""
    retention: Duration
    """Deletes a run this long after its end, if the server's retention is not over earlier."""
    failed_retention: Duration
    """The retention of a failed run. Without it, the run stays until it is handled."""


class DurableOptions(_DefinitionOptions, FunctionJobOptions, total=False):
    """Job options apply to the jobs that run the function."""

    on: Starts
    """The app events that start it. See docs/app-events.md."""
    cancel_on: CancelOn | Sequence[CancelOn]
    signal_on: SignalOn | Sequence[SignalOn]
    renamed: Mapping[str, str]
    """Maps old step names to new ones. If both end with `*`, they are prefixes."""
    removed: Sequence[str]
    """Steps that runs may have recorded, and that the code has dropped on purpose."""
    abort_on_lease_expiry: bool | None
    """Aborts the running steps when the worker's lease expires, like the option of a task."""


@dataclass(frozen=True)
class RunCall[R]:
    """A run that is not yet started. `input` is its JSON value."""

    workflow: "Workflow[..., R]"
    input: Any
    options: RunOptions


class Workflow[**P, R](WorkflowDefinition[R]):
    """A durable function, made by `@durable`."""

    _is_work = True

    def __init__(self, function: Callable[..., Awaitable[R]], options: DurableOptions) -> None:
        self.function = function
        if not inspect.iscoroutinefunction(function) or not signature_of(function).parameters:
            refuse(
                f"a workflow needs an async def with ctx as first parameter, got {shown(function)}"
            )
        self.__doc__, self.__module__ = function.__doc__, function.__module__
        settings = read_options(DurableOptions, without_events(options))
        self.name: str = settings.get("name") or function.__name__
        self.signature = Signature(function, skip=1)
        self.renamed: Mapping[str, str] = settings.get("renamed", {})
        self.removed: Sequence[str] = settings.get("removed", [])
        self._abort_on_lease_expiry: bool | None = settings.get("abortOnLeaseExpiry")
        self.schedules: dict[str, dict[str, Any]] = {}
        self.options: RunOptions = {}
        self._events = Declaration("workflow", self.name, function, options)
        self._definition = read_part(_DefinitionOptions, options) | self._events.of_runs
        self._job = {"cancelGraceMs": _CANCEL_GRACE_MS, **read_part(FunctionJobOptions, options)}
        self._client: Client | AsyncClient | None = None
        if len({*self.renamed, *self.renamed.values()} - {""}) < 2 * len(self.renamed) or any(
            old.endswith("*") != new.endswith("*") for old, new in self.renamed.items()
        ):
            refuse('renamed must be like {"old": "new"} or {"old *": "new *"}, with each name once')

    def __repr__(self) -> str:
        return f"<Workflow {self.name}>"

    def start(self, /, *args: P.args, **kwargs: P.kwargs) -> "RunHandle[R]":
        """Starts a run, and returns when it is stored."""
        from ..client import Client, default_client

        client = self._client or default_client()
        if not isinstance(client, Client):
            refuse("start() needs a Client; with an AsyncClient, await astart()")
        return client.runs.start(self, self._input(args, kwargs), **self.options)

    async def astart(self, /, *args: P.args, **kwargs: P.kwargs) -> "AsyncRunHandle[R]":
        """`start` for asyncio."""
        from ..client import AsyncClient, default_async_client

        client = self._client or default_async_client()
        if not isinstance(client, AsyncClient):
            refuse("astart() needs an AsyncClient; with a Client, call start()")
        return await client.runs.start(self, self._input(args, kwargs), **self.options)

    def prepare(self, /, *args: P.args, **kwargs: P.kwargs) -> RunCall[R]:
        """Checks the arguments, for `ctx.call`."""
        return RunCall(self, self._input(args, kwargs), self.options)

    def _input(self, args: Sequence[Any], kwargs: dict[str, Any]) -> Any:
        return self.signature.input_of(args, kwargs, "mark")

    def using(
        self, *, client: "Client | AsyncClient | None" = None, **options: Unpack[RunOptions]
    ) -> Self:
        """A copy whose runs have these options: `order.using(unique_key="7").start(7)`."""
        read_options(RunOptions, options)
        other = copy.copy(self)
        other.options = {**self.options, **options}
        other._client = client or self._client
        return other

    def schedule(self, *, name: str | None = None, **options: Unpack[ScheduleOptions]) -> Self:
        """Adds a schedule, which its workers register. Its default name is the workflow's."""
        given = {**self.options, **options}
        add_schedule(
            self.schedules,
            name or self.name,
            f"workflow:{self.name}",
            self.signature.with_marked_input(given),
        )
        return self

    def definition(self) -> dict[str, Any]:
        """What the server knows of the workflow, as REST takes it."""
        job = {"task": f"function:{self.name}", **self._job}
        definition = {"name": self.name, **self._definition, "steps": {}, "function": job}
        if self.signature.schema is not None:
            definition["inputSchema"] = self._events.input_schema(self.signature.schema)
        return definition

    def task_definition(self) -> dict[str, Any]:
        """The definition of the task whose jobs run the function."""
        job = {name: value for name, value in self._job.items() if name != "priority"}
        return {"description": f"Runs the workflow {self.name}.", "attemptTimeoutMs": 0, **job}
