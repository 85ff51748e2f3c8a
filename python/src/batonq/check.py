"""What deploying some code would change, and which unfinished runs it would pause."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable
from contextlib import AsyncExitStack, asynccontextmanager
from typing import Any, NamedTuple, Unpack
from urllib.parse import urlencode

import grpc

from .app_events.subscriptions import Subscriptions
from .client import AsyncClient
from .client.defaults import worker_options
from .client.settings import default_url
from .endpoint import Endpoint, read_endpoint
from .functions.context import RunInfo
from .functions.core.cursor import base_of
from .functions.core.history import History
from .functions.core.replay import Replay
from .functions.open_program import open_program
from .functions.program import ProgramOptions
from .functions.workflow import Workflow
from .gen import wire
from .rpc import error_of_rpc, open_channel
from .worker.outcome import Ended
from .worker.registration import schedule_message
from .worker.settings import Settings, WorkerOptions

_CALL_TIMEOUT_S = 60


class RunCheck(NamedTuple):
    """The result of replaying one run. `mismatch` says why the run would pause, or is None."""

    workflow: str
    run_id: str
    mismatch: str | None
    warnings: tuple[str, ...] = ()


class FieldChange(NamedTuple):
    """A changed field. `before` and `after` are JSON previews, or None if the field is not set."""

    path: str
    before: str | None
    after: str | None


class Change(NamedTuple):
    """A declaration that is `added`, `changed` or `removed`. `fields` lists at most 20 fields."""

    action: str
    kind: str
    name: str
    title: str
    fields: tuple[FieldChange, ...]
    field_count: int


class Danger(NamedTuple):
    kind: str
    message: str


class DeploymentCheck(NamedTuple):
    """What a deployment would change. `changes` lists at most 1,000 of `change_count` changes."""

    changes: tuple[Change, ...] = ()
    change_count: int = 0
    dangers: tuple[Danger, ...] = ()
    notices: tuple[str, ...] = ()


def check_deployment(tasks: Iterable[object], **options: Unpack[WorkerOptions]) -> DeploymentCheck:
    """Returns what a `Worker` with these arguments would change, and stores nothing.

    Raises `BatonError`.
    """
    settings = Settings(tasks, options)
    request = wire.CheckDeploymentRequest(
        definitions=settings.hello.tasks,
        manifest=settings.hello.manifest,
        queues=options.get("queues") or (),
    )

    async def ask() -> bytes:
        async with _calls(settings.endpoint, "DeploymentService/Check") as call:
            return await call(request)

    check = wire.DeploymentCheck.FromString(asyncio.run(ask()))
    dangers = tuple(Danger(one.kind, one.message) for one in check.dangers)
    return DeploymentCheck(
        tuple(map(_change, check.changes)), check.change_count, dangers, tuple(check.notices)
    )


def _change(one: wire.DeclarationChange) -> Change:
    fields = tuple(FieldChange(it.path, it.before or None, it.after or None) for it in one.fields)
    return Change(one.action, one.kind, one.name, one.title, fields, one.field_count)


def check_runs(workflows: Iterable[Workflow[..., Any]], **connection: Any) -> list[RunCheck]:
    """Replays the unfinished runs of these workflows against their code, without running a step.

    Takes the connection options of a worker, and raises `BatonError`.
    """

    async def check_all() -> list[RunCheck]:
        options = worker_options({k: v for k, v in connection.items() if v is not None})
        endpoint = read_endpoint(options)
        options["url"] = options.get("url") or default_url(options.get("address"))
        options.pop("address", None)
        async with (
            AsyncClient(**options) as client,
            _calls(endpoint, "RunService/ListRecords") as list_records,
        ):
            await client._api.require_payloads()
            return [
                _check_run(workflow, run, history)
                for workflow in workflows
                async for run, history in _unfinished(client, list_records, workflow)
            ]

    return asyncio.run(check_all())


@asynccontextmanager
async def _calls(
    endpoint: Endpoint, method: str
) -> AsyncIterator[Callable[[Any], Awaitable[bytes]]]:
    routes = endpoint.routes()
    async with AsyncExitStack() as stack:
        channels = {
            route: await stack.enter_async_context(open_channel(grpc.aio, endpoint, route))
            for route in routes.all()
        }

        async def ask(request: Any) -> bytes:
            data, metadata = request.SerializeToString(), endpoint.metadata()
            for _ in range(len(routes)):
                call = channels[routes.current].unary_unary(f"/baton.v1.{method}")
                try:
                    return bytes(await call(data, metadata=metadata, timeout=_CALL_TIMEOUT_S))
                except grpc.RpcError as cause:
                    error = error_of_rpc(cause)
                routes.leave(routes.current)
            raise error

        yield ask


async def _unfinished(
    client: AsyncClient, list_records: Any, workflow: Workflow[..., Any]
) -> AsyncIterator[tuple[dict[str, Any], History]]:
    api, query = client._api, {"workflow": workflow.name, "state": "running"}
    code = _templates(workflow)
    while True:
        page = await api.get(f"/runs?{urlencode(query)}")
        for listed in page["items"]:
            # A deployment does not affect a run that is pinned to a version.
            if listed.get("pinnedVersion") is not None:
                continue
            history, part = History(), wire.ListStepRecordsResponse(has_more=True)
            mapped: dict[str, Any] = {}
            while part.has_more:
                request = wire.ListStepRecordsRequest(
                    run_id=listed["id"],
                    revision=part.revision,
                    code=None if part.revision else code,
                )
                part = wire.ListStepRecordsResponse.FromString(await list_records(request))
                if part.input:
                    mapped["input"] = await api.parse(part.input.encode())
                if part.input_problem:
                    mapped["inputProblem"] = part.input_problem
                for record in part.records:
                    if record.output:
                        record.output = await api.open(record.output)
                    history.add(record)
            run = await api.get(f"/runs/{listed['id']}")
            # Skip a run that has ended or begun a new generation since it was listed, and a run of
            # an earlier version of the workflow that was a graph.
            is_same = run["state"] == "running" and run["generation"] == listed["generation"]
            if is_same and run["steps"] and run["steps"][0]["name"] == "(function)":
                yield run | mapped, history
        if not page.get("nextCursor"):
            return
        query["cursor"] = page["nextCursor"]


def _templates(workflow: Workflow[..., Any]) -> wire.InputTemplates:
    starts = Subscriptions([workflow]).specs
    schedules = [schedule_message(*named) for named in workflow.schedules.items()]
    templates = [
        wire.InputTemplate(kind="subscription", name=one.event, text=one.input or None)
        for one in starts
    ]
    templates += [
        wire.InputTemplate(kind="schedule", name=one.name, text=one.job.input or b"null")
        for one in schedules
    ]
    return wire.InputTemplates(templates=templates)


def _check_run(workflow: Workflow[..., Any], run: dict[str, Any], history: History) -> RunCheck:
    info = RunInfo(run["id"], run["generation"])
    if "inputProblem" in run:
        return RunCheck(workflow.name, info.id, run["inputProblem"])
    options = ProgramOptions(f"{info.id}:{info.generation}", lambda _step="": True)
    try:
        program = open_program(workflow, info, run.get("input"), history, options)
    except Ended as invalid:
        return RunCheck(workflow.name, info.id, f"The run has not begun, and would fail: {invalid}")
    try:
        while program.advance():
            pass
        mismatch = program.replay.mismatch or program.departure
        warnings = () if mismatch else _undo_warnings(program.replay)
        reason = mismatch and program.lifecycle.explained(mismatch)
        return RunCheck(workflow.name, info.id, reason, warnings)
    finally:
        program.loop.drop()


def _undo_warnings(replay: Replay[Any]) -> tuple[str, ...]:
    history, cursor = replay.history, replay.cursor
    removed = (step.name for step in cursor.unused() if cursor.is_removed(step.name))
    warnings = (
        f"The code drops compensate from the recorded step {base_of(name)}. "
        "If the run fails, that step is not undone."
        if history.is_undoable(name)
        else f"The code adds compensate to the recorded step {base_of(name)}. "
        "It applies to this run too."
        for name in (*replay.changed_undos, *filter(history.is_undoable, removed))
    )
    return tuple(dict.fromkeys(warnings))
