"""`@task`: a function that workers run as jobs."""

import copy
import functools
import inspect
from collections.abc import Callable, Coroutine, Sequence
from typing import (
    TYPE_CHECKING,
    Annotated,
    Any,
    Literal,
    Protocol,
    Required,
    Self,
    TypedDict,
    Unpack,
    overload,
)
from weakref import WeakValueDictionary

from .app_events.declaration import Declaration, Starts, without_events
from .batch import Batch, BatchItem, ItemSignature, alone, read_batch
from .celery_names import missing_attribute
from .definitions import DEFINED, Call, TaskDefinition
from .discovery import source_of
from .duration import Duration
from .errors import refuse, shown
from .failure_hook import FailureHookOptions, HookSignature, JobFailure, read_hook
from .fatal_errors import FatalErrors, read_fatal
from .gen.options import JobOptions, TaskJobOptions
from .options import read_options
from .schedule import ScheduleOptions, add_schedule
from .signature import Signature

if TYPE_CHECKING:
    from .client import AsyncClient, AsyncJobHandle, Client, JobHandle


class Rate(TypedDict, total=False):
    count: Required[int]
    per: Required[Duration]
    burst: int
    is_windowed: bool


class Breaker(TypedDict, total=False):
    """The settings of a circuit breaker. See docs/limits.md#circuit-breakers."""

    failures: int
    """Consecutive failures that trip the breaker. Default: 5."""
    probe: Duration
    """The wait before the first probe. It doubles after each failed probe. Default: 5 seconds."""
    probe_max: Duration
    """The longest wait between two probes. Default: 5 minutes."""
    give_up: Duration
    """After the breaker has been tripped for this long, failed probes count. Default: 24 hours."""


def with_breaker(limit: dict[str, Any]) -> dict[str, Any]:
    """Turns a `breaker` of `True` into its default settings, and removes one of `False`."""
    breaker = limit.pop("breaker", False)
    return limit if breaker is False else {**limit, "breaker": {} if breaker is True else breaker}


class Limit(TypedDict, total=False):
    """A concurrency or rate limit across all workers. See docs/limits.md."""

    name: str
    key: str
    """A template such as `${input.customer_id}`. Jobs with one value share the permits."""
    count: int
    rate: Rate
    breaker: Breaker | bool
    """While the attempts of a key keep failing, its jobs wait and keep their attempts."""
    permits: int | str
    weight: int | str
    when_full: Literal["wait", "refuse", "drop", "replace"]
    ordered: bool
    """The jobs of a key run one at a time, in their order. See docs/ordering.md."""
    when_dead: Literal["block", "skip"]
    shared_as: str
    """Ordered limits with the same `shared_as` keep one order among jobs with equal keys."""
    counts: Literal["items", "batches"]


class TaskOptions(TaskJobOptions, total=False):
    name: Annotated[str, 1, 128]
    """Default: the name of the function."""
    description: str
    """Default: the first line of its docstring."""
    on: Starts
    """The app events that start it. See docs/app-events.md."""
    limits: Sequence[Limit]
    notify: Sequence[str]
    isolate: bool
    """Runs it in a pool of processes: for CPU work, and for code that can crash."""
    fatal: FatalErrors
    """Errors that are treated like `Fatal`: the job had no effect, and a retry would not help."""
    on_failure: Callable[[JobFailure], object] | FailureHookOptions
    """Runs as a job of its own for each job that becomes dead. See docs/reliable-handlers.md."""
    abort_on_lease_expiry: bool | None
    """Aborts the handler when no server confirms the lease, before the job can start elsewhere.

    Set it if two attempts must never overlap. An outage of the database then repeats the job.
    Default: False.
    """


_OF_CODE = {"fatal": None, "on_failure": None}


# `Direct` is what a direct call returns: the result, or its coroutine.
class Task[**P, R, Direct = Any](TaskDefinition[R]):
    """Made by `@task`. Calling it runs the function here and now."""

    _is_work = True
    _batch_handler: Callable[..., Any] | None = None
    _failure_hook: "Task[..., Any] | None" = None
    """The task that runs `on_failure`. A worker that serves this task also serves the hook."""
    _finder: str | None = None
    """For a task that is no module member: the `module:function` that looks it up by name."""

    def __init__(
        self, function: Callable[P, Direct], options: TaskOptions, batch: Batch | None = None
    ) -> None:
        if not callable(function):
            refuse(f"@task needs a function, got {shown(function)}; pass options by name")
        if inspect.isgeneratorfunction(function) or inspect.isasyncgenfunction(function):
            refuse("a task cannot be a generator; write to current_job().stream(name)")
        functools.update_wrapper(self, function, updated=())
        self._settings = read_options(TaskOptions, {**without_events(options), **_OF_CODE})
        self._fatal = read_fatal(options.get("fatal"))
        self.function: Callable[P, Direct] = function
        self.name: str = self._settings.pop("name", None) or getattr(function, "__name__", "")
        if self.name in ("", "<lambda>"):
            refuse(f"the task {shown(function)} needs the option name")
        self.is_isolated: bool = self._settings.pop("isolate", False)
        self._abort_on_lease_expiry: bool | None = self._settings.pop("abortOnLeaseExpiry", None)
        self.signature = Signature(function)
        if batch is not None:
            if self.is_isolated:
                refuse(f'task "{self.name}" cannot have both batch and isolate; remove isolate')
            self._settings |= read_batch(self.name, batch)
            self._batch_handler, self.function = function, alone(function)
            self.signature = ItemSignature(function)
        self.schedules: dict[str, dict[str, Any]] = {}
        self.options: JobOptions = {}
        self._events = Declaration("task", self.name, function, options)
        self._client: Client | AsyncClient | None = None
        if (hook := options.get("on_failure")) is not None:
            self._failure_hook = Task(*read_hook(self.name, self.function, self.signature, hook))
            self._failure_hook.signature = HookSignature()
        DEFINED.setdefault(self.name, WeakValueDictionary())[source_of(function)] = self

    def __call__(self, /, *args: P.args, **kwargs: P.kwargs) -> Direct:
        return self.function(*args, **kwargs)

    if not TYPE_CHECKING:
        __getattr__ = missing_attribute

    def __repr__(self) -> str:
        return f"<Task {self.name}>"

    def enqueue(self, /, *args: P.args, **kwargs: P.kwargs) -> "JobHandle[R]":
        """Submits a job, and returns when it is stored."""
        from .client import Client, default_client

        client = self._client or default_client()
        if not isinstance(client, Client):
            refuse("enqueue() needs a Client; with an AsyncClient, await aenqueue()")
        return client.enqueue(self, self._input(args, kwargs), **self.options)

    async def aenqueue(self, /, *args: P.args, **kwargs: P.kwargs) -> "AsyncJobHandle[R]":
        """`enqueue` for asyncio."""
        from .client import AsyncClient, default_async_client

        client = self._client or default_async_client()
        if not isinstance(client, AsyncClient):
            refuse("aenqueue() needs an AsyncClient; with a Client, call enqueue()")
        return await client.enqueue(self, self._input(args, kwargs), **self.options)

    def prepare(self, /, *args: P.args, **kwargs: P.kwargs) -> Call[R]:
        """Checks the arguments, and returns a call for `enqueue_many`, an outbox or `ctx.call`."""
        return Call(self, self._input(args, kwargs), self.options)

    def _input(self, args: Sequence[Any], kwargs: dict[str, Any]) -> Any:
        # Model defaults are sent too, because a limit may take its key from such a field.
        return self.signature.input_of(args, kwargs, "mark")

    def using(
        self, *, client: "Client | AsyncClient | None" = None, **options: Unpack[JobOptions]
    ) -> Self:
        """A copy whose jobs have these options: `send.using(delay="5m").enqueue(7)`."""
        read_options(JobOptions, options)
        other = copy.copy(self)
        other.options = {**self.options, **options}
        other._client = client or self._client
        return other

    def schedule(self, *, name: str | None = None, **options: Unpack[ScheduleOptions]) -> Self:
        """Adds a schedule, which workers of this task register. Its default name is the task's."""
        add_schedule(
            self.schedules,
            name or self.name,
            self.name,
            self.signature.with_marked_input({**self.options, **options}),
        )
        return self

    def definition(self) -> dict[str, Any]:
        """What the server knows of the task, as REST takes it."""
        summary = (self.function.__doc__ or "").strip().partition("\n")[0][:200]
        definition: dict[str, Any] = {"description": summary, **self._settings}
        if "limits" in definition:
            definition["limits"] = [
                _limit_of(with_breaker({**one})) for one in definition["limits"]
            ]
        if self.signature.schema is not None:
            definition["inputSchema"] = self._events.input_schema(self.signature.schema)
        return definition


def _limit_of(given: dict[str, Any]) -> dict[str, Any]:
    templates: dict[str, str] = {
        name: str(given[name]) for name in ("permits", "weight") if name in given
    }
    return {"name": "limit", **given, **templates}


class _Decorator(Protocol):
    @overload
    def __call__[**P, R](
        self, function: Callable[P, Coroutine[Any, Any, R]], /
    ) -> Task[P, R, Coroutine[Any, Any, R]]: ...
    @overload
    def __call__[**P, R](self, function: Callable[P, R], /) -> Task[P, R, R]: ...


class _BatchDecorator(Protocol):
    def __call__[In = Any, Out = Any](
        self, function: Callable[[list[BatchItem[In, Out]]], object], /
    ) -> Task[[In], Out]: ...


@overload
def task[**P, R](
    function: Callable[P, Coroutine[Any, Any, R]], /, **options: Unpack[TaskOptions]
) -> Task[P, R, Coroutine[Any, Any, R]]: ...
@overload
def task[**P, R](function: Callable[P, R], /, **options: Unpack[TaskOptions]) -> Task[P, R, R]: ...
@overload
def task(**options: Unpack[TaskOptions]) -> _Decorator: ...
@overload
def task(*, batch: Batch, **options: Unpack[TaskOptions]) -> _BatchDecorator: ...
def task(
    function: Any = None, /, *, batch: Batch | None = None, **options: Unpack[TaskOptions]
) -> Any:
    """Defines a task: `@task`, or `@task(max_attempts=5)`. Its annotations are its schema."""
    if function is None:
        return lambda function: Task(function, options, batch)
    return Task(function, options, batch)
