"""`batonq workflows check`: replays code over the unfinished runs of its function."""

import asyncio
from collections.abc import AsyncIterator, Iterable
from contextlib import AsyncExitStack
from typing import Any, NamedTuple
from urllib.parse import urlencode

import grpc

from .client import AsyncClient
from .client.defaults import worker_options
from .client.settings import default_url
from .endpoint import read_endpoint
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

_CALL_TIMEOUT_S = 60


class RunCheck(NamedTuple):
    """`mismatch` says why the run would pause."""

    workflow: str
    run_id: str
    mismatch: str | None
    warnings: tuple[str, ...] = ()


def check_runs(workflows: Iterable[Workflow[..., Any]], **connection: Any) -> list[RunCheck]:
    """Runs no step. It takes the options of a worker's connection, and raises `BatonError`."""

    async def check_all() -> list[RunCheck]:
        options = worker_options({k: v for k, v in connection.items() if v is not None})
        endpoint = read_endpoint(options)
        options["url"] = options.get("url") or default_url(options.get("address"))
        options.pop("address", None)
        routes = endpoint.routes()
        async with AsyncClient(**options) as client, AsyncExitStack() as stack:
            channels = {
                route: await stack.enter_async_context(open_channel(grpc.aio, endpoint, route))
                for route in routes.all()
            }

            async def list_records(request: wire.ListStepRecordsRequest) -> bytes:
                data, metadata = request.SerializeToString(), endpoint.metadata()
                for _ in range(len(routes)):
                    call = channels[routes.current].unary_unary("/baton.v1.RunService/ListRecords")
                    try:
                        return bytes(await call(data, metadata=metadata, timeout=_CALL_TIMEOUT_S))
                    except grpc.RpcError as cause:
                        error = error_of_rpc(cause)
                    routes.leave(routes.current)
                raise error

            await client._api.require_payloads()
            return [
                _check_run(workflow, run, history)
                for workflow in workflows
                async for run, history in _unfinished(client, list_records, workflow.name)
            ]

    return asyncio.run(check_all())


async def _unfinished(
    client: AsyncClient, list_records: Any, workflow: str
) -> AsyncIterator[tuple[dict[str, Any], History]]:
    api, query = client._api, {"workflow": workflow, "state": "running"}
    while True:
        page = await api.get(f"/runs?{urlencode(query)}")
        for listed in page["items"]:
            # A deployment does not reach it.
            if listed.get("pinnedVersion") is not None:
                continue
            history, part = History(), wire.ListStepRecordsResponse(has_more=True)
            while part.has_more:
                request = wire.ListStepRecordsRequest(run_id=listed["id"], revision=part.revision)
                part = wire.ListStepRecordsResponse.FromString(await list_records(request))
                for record in part.records:
                    if record.output:
                        record.output = await api.open(record.output)
                    history.add(record)
            run = await api.get(f"/runs/{listed['id']}")
            # It may have ended or begun again meanwhile, and an earlier version may be a graph.
            is_same = run["state"] == "running" and run["generation"] == listed["generation"]
            if is_same and run["steps"] and run["steps"][0]["name"] == "(function)":
                yield run, history
        if not page.get("nextCursor"):
            return
        query["cursor"] = page["nextCursor"]


def _check_run(workflow: Workflow[..., Any], run: dict[str, Any], history: History) -> RunCheck:
    info = RunInfo(run["id"], run["generation"])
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
        return RunCheck(workflow.name, info.id, mismatch, warnings)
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
