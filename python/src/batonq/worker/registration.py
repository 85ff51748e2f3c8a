"""Tells the server of a worker's tasks, workflows, subscriptions and schedules."""

import asyncio
import logging
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Any, Protocol

from google.protobuf.json_format import ParseDict
from google.protobuf.message import Message

from ..app_events.subscriptions import FEATURE, Subscriptions
from ..errors import BatonError
from ..gen import wire
from ..json_text import to_json
from ..options import with_wants
from ..values import escape
from .host import Host

_SUBSCRIBE = "AppEventService/ApplySubscriptions"
_TRANSIENT = ("connection_failed", "unavailable", "internal")
_logger = logging.getLogger("batonq.worker")


class Registered(Protocol):
    """The part of a worker's `Settings` that it registers."""

    has_registered: bool
    workflows: dict[str, dict[str, Any]]
    removed_steps: dict[str, Sequence[str]]
    subscriptions: Subscriptions
    schedules: wire.ApplySchedulesRequest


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


async def register(host: Host, code: Registered, features: Sequence[str]) -> None:
    """Refusals are logged. At the first start, that of a subscription raises `BatonError`.

    Subscriptions and schedules need their workflows first.
    """

    def fail(refusal: BatonError) -> None:
        if not code.has_registered:
            raise refusal from None
        _logger.error("%s", refusal)

    subscriptions = code.subscriptions
    if subscriptions.declared and FEATURE not in features:
        problem = "the server is too old for app events; upgrade it"
        fail(subscriptions.declared[0].refusal("unavailable", problem))
    for name, workflow in code.workflows.items():
        definition = to_json("definition", workflow).decode()
        steps = wire.RemovedSteps(names=code.removed_steps.get(name))
        request = wire.PutWorkflowRequest(definition=definition, is_new_only=True, removed=steps)
        is_subscribed = "cancelOn" in workflow or "signalOn" in workflow
        try:
            await _call(host, "WorkflowService/Put", request, awaits_upgrade=not is_subscribed)
        except BatonError as error:
            if refusal := subscriptions.refusal_of_workflow(name, error):
                fail(refusal)
            else:
                _logger.error('the server refused the workflow "%s": %s', name, error)
    if subscriptions.request.subscriptions and FEATURE in features:
        try:
            _log_warnings(await _call(host, _SUBSCRIBE, subscriptions.request))
        except BatonError as error:
            fail(subscriptions.refusal_of_starts(error))
    if code.schedules.schedules or code.schedules.is_pruning:
        await _apply(host, code.schedules)


async def warn_of_leftovers(host: Host, own: Subscriptions, features: Sequence[str]) -> None:
    """For a worker without `on`, whose earlier code may have had it."""
    if not own.request.subscriptions and FEATURE in features:
        with suppress(BatonError):
            _log_warnings(await host.ask("call", _SUBSCRIBE, own.request.SerializeToString()))


def _log_warnings(reply: bytes) -> None:
    for warning in wire.ApplyAppSubscriptionsResponse.FromString(reply).warnings:
        _logger.warning("%s", warning)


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


async def _call(host: Host, method: str, request: Message, *, awaits_upgrade: bool = True) -> bytes:
    while True:
        try:
            return await host.ask("call", method, request.SerializeToString())
        except BatonError as error:
            # Only its text tells an unfinished upgrade from an outage.
            is_final = not awaits_upgrade and "older release" in error.message
            if is_final or error.code not in _TRANSIENT:
                raise
        await asyncio.sleep(1)
