"""Tells the server of a worker's tasks, workflows and schedules."""

import asyncio
import logging
from collections.abc import Mapping, Sequence
from typing import Any

from google.protobuf.json_format import ParseDict
from google.protobuf.message import Message

from ..errors import BatonError
from ..gen import wire
from ..json_text import to_json
from ..options import with_wants
from ..values import escape
from .host import Host

_TRANSIENT = ("connection_failed", "unavailable", "internal")
_logger = logging.getLogger("batonq.worker")


def task_message(name: str, definition: Mapping[str, Any]) -> wire.TaskDefinition:
    """From the form that REST takes."""
    fields = with_wants(definition)
    schema = fields.pop("inputSchema", None)
    text = to_json("schema", schema) if schema else b""
    return ParseDict(fields, wire.TaskDefinition(name=name, input_schema=text))


def schedule_message(name: str, schedule: Mapping[str, Any]) -> wire.ScheduleSpec:
    rule, job = dict(schedule["rule"]), with_wants(schedule["job"])
    rule.update({f"{kind}Times": choice for kind, choice in rule.pop("clockChange", {}).items()})
    text = escape(to_json("input", job.pop("input")))
    message = wire.ScheduleSpec(name=name, job=wire.JobSpec(input=text))
    return ParseDict({**schedule, "rule": rule, "job": job}, message)


async def register(
    host: Host,
    workflows: Mapping[str, object],
    removed: Mapping[str, Sequence[str]],
    schedules: wire.ApplySchedulesRequest,
) -> None:
    """A refusal is logged, and the worker goes on. Schedules need their workflows first."""
    for name, workflow in workflows.items():
        definition = to_json("definition", workflow).decode()
        steps = wire.RemovedSteps(names=removed.get(name))
        request = wire.PutWorkflowRequest(definition=definition, is_new_only=True, removed=steps)
        try:
            await _call(host, "WorkflowService/Put", request)
        except BatonError as error:
            _logger.error('the server refused the workflow "%s": %s', name, error)
    if schedules.schedules or schedules.is_pruning:
        await _apply(host, schedules)


async def _apply(host: Host, request: wire.ApplySchedulesRequest) -> None:
    try:
        reply = await _call(host, "ScheduleService/Apply", request)
    except BatonError as error:
        # Pruning needs the whole list. Without it, a renamed schedule would fire twice.
        if len(request.schedules) == 1 or request.is_pruning:
            return _logger.error("the server refused the schedules: %s", error)
        for spec in request.schedules:
            alone = wire.ApplySchedulesRequest(source=request.source, version=request.version)
            alone.schedules.append(spec)
            await _apply(host, alone)
        return
    for one in wire.ApplySchedulesResponse.FromString(reply).schedules:
        if one.result == "foreign":
            _logger.warning('the schedule "%s" belongs to another source, and stays', one.name)
        elif one.result != "unchanged":
            _logger.info('schedule "%s": %s', one.name, one.result)


async def _call(host: Host, method: str, request: Message) -> bytes:
    while True:
        try:
            return await host.ask("call", method, request.SerializeToString())
        except BatonError as error:
            if error.code not in _TRANSIENT:
                raise
        await asyncio.sleep(1)
