"""The options of a worker, checked and with their defaults."""

import math
import os
import socket
import sys
from collections.abc import Iterable, Iterator, Mapping, Sequence
from types import ModuleType
from typing import Annotated, Any, Literal, TypedDict

from ..app_events.subscriptions import Subscriptions
from ..client.defaults import worker_options
from ..context import AroundStep
from ..discovery import members_of, source_of
from ..duration import Duration
from ..endpoint import EndpointOptions, read_endpoint
from ..errors import refuse, shown
from ..fatal_errors import FatalErrors, read_fatal
from ..gen import wire
from ..json_text import to_json
from ..link.lifetime import ENDLESS
from ..middleware import read_around, read_code
from ..network import USER_AGENT
from ..operating_system import require_posix
from ..options import read_options
from ..tasks import Task
from ..values import Codec, read_codec
from .activation import FUNCTION_PREFIX, Function
from .code_version import code_version, project_version
from .host import Around
from .isolation import module_of, setup_of
from .registration import schedule_message, task_message

_OF_CODE = {"around", "around_step", "fatal"}
_RESTART_GRACE_MS_DEFAULT = 30_000


class _PlainOptions(TypedDict, total=False):
    slots: Annotated[int, 1, 10_000]
    """Handlers and functions that run at the same time. Default: 10, with `prefetch="auto"`."""
    prefetch: Annotated[int | Literal["auto"], 0, 10_000]
    """Jobs to hold beyond the slots. Default: the server leases ahead while handlers are short.

    With `"auto"`, a function also frees its slot between two steps.
    """
    queues: Annotated[Sequence[str], 1, 100]
    """Default: `default`, and those of the tasks."""
    name: Annotated[str, 1, 128]
    labels: Annotated[Mapping[str, str], 0, 32]
    lease: Annotated[Duration, 2_000, 600_000]
    """Servers reassign a worker's jobs after this long without contact. Default: the cluster's."""
    drain_timeout: Duration
    """How long a graceful shutdown waits before it stops the running jobs. Default: no limit."""
    source: str
    """The name of the application. Default: `worker`."""
    version: str
    """The application's version. The declarations of the newest running version are in force."""
    prune: bool
    """Declares that this worker has all the code of its `source`: what it lacks is removed."""
    restart_grace: Annotated[Duration, 0, 86_400_000]
    """How long the worker's declarations stay in force while it restarts beside older workers.

    Default: 30 s.
    """
    code_version: Annotated[str, 1, 128]
    """Must change with the functions. Default: `BATON_CODE_VERSION`, else a digest of sources."""
    setup: str
    """`module:function`, called first in each process of isolated tasks."""
    jobs_per_process: Annotated[int, 1, 1_000_000_000]
    """A process of isolated tasks is replaced after this many jobs. Default: 1,000.

    That frees the memory that its jobs have leaked.
    """
    megabytes_per_process: Annotated[int, 1, 1_000_000_000]
    """A process of isolated tasks is replaced if it is larger after a job. Default: no limit."""
    prune_schedules: bool
    """Deletes the schedules of its `source` that the code no longer has."""
    metrics_port: Annotated[int, 0, 65_535]
    """Serves /metrics, /health and /ready. Default: `BATON_WORKER_METRICS_PORT`, or none."""
    metrics_host: str
    """Default: `BATON_METRICS_HOST`, or 127.0.0.1."""


class WorkerOptions(_PlainOptions, EndpointOptions, total=False):
    """The options of a `Worker`. Options that clients share default to what `configure` has set."""

    url: str | None
    """For the jobs that handlers enqueue. Default: as for `Client`."""
    codec: Codec | str | None
    """Encrypts payloads. Default: `BATON_CODEC_KEYS`."""
    around: Around | str | Sequence[Around | str] | None
    """Middleware: each makes a context manager that wraps each handler and step, in its thread."""
    around_step: AroundStep | str | None
    """Makes a context manager, plain or asynchronous, for each attempt of a step."""
    fatal: FatalErrors | None
    """Errors of tasks and steps that count like `Fatal`."""


class Settings:
    """The checked options and the code of a worker. A bad option raises `invalid_argument`."""

    def __init__(self, given: Iterable[object], options: WorkerOptions) -> None:
        require_posix("a worker")
        if f"{__package__}.isolated" in sys.modules:
            refuse(
                'isolated tasks import this file; put its worker under `if __name__ == "__main__":`'
            )
        others = WorkerOptions.__annotations__.keys() - _PlainOptions.__annotations__.keys()
        plain = read_options(_PlainOptions, {k: v for k, v in options.items() if k not in others})
        self.connection = {k: v for k in others - _OF_CODE if (v := options.get(k)) is not None}
        connection = worker_options(self.connection)
        self.endpoint = read_endpoint(connection)
        self.codec = read_codec(connection.get("codec"))
        self.around = read_around(options.get("around"))
        self.around_step = read_code("around_step", options.get("around_step"))
        self.fatal = read_fatal(options.get("fatal"))
        self.drain_timeout_ms: int | None = plain.get("drainTimeoutMs")
        self.lifetime = ENDLESS
        self.metrics_address = _metrics_address(plain)
        if plain.get("prune") and plain.get("source", "worker") == "worker":
            refuse("prune needs a source, or it would remove what other programs declare")
        if plain.get("pruneSchedules") and "source" not in plain:
            refuse("prune_schedules needs a source, or it would delete those of other programs")
        self.has_connected = self.has_registered = False
        self.isolation: dict[str, Any] = {
            "namespace": self.endpoint.namespace,
            "place": {
                "address": ",".join(self.endpoint.addresses),
                "url": str(connection.get("url") or ""),
            },
            "setup": plain.get("setup"),
            "jobs_max": plain.get("jobsPerProcess", 1_000),
            "bytes_max": plain.get("megabytesPerProcess", math.inf) * 2**20,
        }
        self._plain = plain
        self.database_schema: str | None = None
        self._found: dict[str, Task[..., Any] | Function] = {}
        self.add(given)

    def serves(self, task: str, queue: str) -> bool:
        return task in self.tasks and queue in self.hello.queues

    def aborts_on_lease_expiry(self, task: str) -> bool:
        code = self._found.get(task)
        return code is not None and bool(code._abort_on_lease_expiry)

    def add_queues(self, queues: Iterable[str]) -> None:
        """Adds queues to serve. They take effect with the next call of `add`."""
        if new := sorted({*queues} - {*self.hello.queues}):
            self._plain.update(read_options(_PlainOptions, {"queues": [*self.hello.queues, *new]}))

    def _require_rolls_back(self, found: Iterable[object]) -> None:
        """Requires `rolls_back` on a batch's middleware: a guess could lose or repeat writes."""
        batched = [one.name for one in found if isinstance(one, Task) and one._batch_handler]
        for one in self.around:
            if batched and getattr(one, "rolls_back", None) is None:
                name = getattr(one, "__name__", type(one).__name__)
                refuse(
                    f'the middleware {name} wraps the batch task "{batched[0]}", so it needs the '
                    "attribute rolls_back. Set it to True if the middleware undoes the handler's "
                    "writes after an error, as a transaction does, and otherwise to False."
                )

    def add(self, given: Iterable[object]) -> None:
        plain = self._plain
        found = _by_name(given, self._found)
        self._require_rolls_back(found.values())
        self._found = found
        self.tasks = {name: one for name, one in found.items() if isinstance(one, Task)}
        self.functions = {name: one for name, one in found.items() if not isinstance(one, Task)}
        self.modules = {name: module_of(one) for name, one in self.tasks.items() if one.is_isolated}
        if self.modules:
            self.isolation.update(
                setup_of(self.modules.values(), self.around, self.fatal, self.connection)
            )
        self.subscriptions = Subscriptions(found.values())
        self.workflows = {one.name: one.definition() for one in self.functions.values()}
        self.code_versions = {
            name: code_version(one.function, plain.get("codeVersion"))
            for name, one in self.functions.items()
        }
        # An explicit `slots` may count resources, such as the pages of a browser, so such slots are
        # lent only with prefetch="auto".
        self.lends_slots = plain.get("prefetch") == "auto" or "slots" not in plain
        self.hello = self._hello({k: v for k, v in plain.items() if (k, v) != ("prefetch", "auto")})

    def _hello(self, plain: dict[str, Any]) -> wire.Hello:
        tasks = [task_message(name, one.definition()) for name, one in self.tasks.items()]
        for message in tasks:
            if self.tasks[message.name]._failure_hook is not None:
                message.has_failure_hook = True
        tasks += [task_message(name, one.task_definition()) for name, one in self.functions.items()]
        queues = {"default", *(one.queue for one in tasks)} - {""}
        queues.update(*(one._events.queues for one in self.tasks.values()))
        version = {"version": plain["version"]} if plain.get("version") else {}
        host = socket.gethostname()[:100]
        return wire.Hello(
            name=plain.get("name", f"{host}-{os.getpid()}"),
            tasks=tasks,
            queues=plain.get("queues", sorted(queues)),
            slots=plain.get("slots", 10),
            prefetch=plain.get("prefetch"),
            automatic_prefetch=None if "prefetch" in plain else wire.AutomaticPrefetch(),
            labels={**version, **plain.get("labels", {})},
            code_versions={one.name: self.code_versions[n] for n, one in self.functions.items()},
            sources=wire.TaskSources(
                by_task={name: source_of(one.function) for name, one in self._found.items()}
            ),
            host=host,
            sdk=USER_AGENT,
            lease_ms=plain.get("leaseMs", 0),
            manifest=self._manifest(plain),
        )

    def _manifest(self, plain: dict[str, Any]) -> wire.Manifest:
        functions = (one.function for one in self.functions.values())
        schedules = (named for one in self._found.values() for named in one.schedules.items())
        prunes = ["schedule"] if plain.get("pruneSchedules") else []
        return wire.Manifest(
            source=plain.get("source", "worker"),
            version=plain.get("version", ""),
            code_version=project_version(functions, plain.get("codeVersion")),
            workflows=[
                wire.ManifestWorkflow(
                    name=one.name,
                    definition=to_json("definition", self.workflows[one.name]).decode(),
                    removed_steps=one.removed,
                )
                for one in self.functions.values()
            ],
            subscriptions=self.subscriptions.specs,
            schedules=[schedule_message(*named) for named in schedules],
            prunes=["task", "subscription", "schedule"] if plain.get("prune") else prunes,
            database_schema=self.database_schema,
            restart_grace_ms=plain.get("restartGraceMs", _RESTART_GRACE_MS_DEFAULT),
            stops_if_refused=True,
        )


def _metrics_address(plain: dict[str, Any]) -> tuple[str, int] | None:
    port = plain.get("metricsPort", os.environ.get("BATON_WORKER_METRICS_PORT", "").strip())
    if str(port).lower() in ("", "off"):
        return None
    if not str(port).isdecimal() or int(port) > 65_535:
        refuse(f"BATON_WORKER_METRICS_PORT must be a port or off, got {shown(port)}")
    host = plain.get("metricsHost") or os.environ.get("BATON_METRICS_HOST") or "127.0.0.1"
    return host, int(port)


def _by_name(
    given: Iterable[object], known: dict[str, Task[..., Any] | Function]
) -> dict[str, Task[..., Any] | Function]:
    found = dict(known)
    for one in _with_failure_hooks(tasks_in(given)):
        name = one.name if isinstance(one, Task) else FUNCTION_PREFIX + one.name
        # A copy made by `using` is the same task. It is recognized by its shared `schedules`
        # object.
        if found.setdefault(name, one).schedules is not one.schedules:
            places = f"{found[name].__module__} and {one.__module__}"
            refuse(f'{places} both define "{one.name}"; give one another name, with name="..."')
    return found or refuse("a worker needs at least one @task or @durable, and has found none")


def _with_failure_hooks(
    given: Iterable[Task[..., Any] | Function],
) -> Iterator[Task[..., Any] | Function]:
    for one in given:
        yield one
        if isinstance(one, Task) and one._failure_hook is not None:
            yield one._failure_hook


def tasks_in(given: Iterable[object]) -> Iterator[Task[..., Any] | Function]:
    for one in given if isinstance(given, Iterable) and not isinstance(given, str) else [given]:
        if isinstance(one, ModuleType):
            yield from members_of(one)
        elif isinstance(one, Task | Function):
            yield one
        else:
            refuse(f"a worker takes a list of tasks, workflows and modules, got {shown(one)}")
