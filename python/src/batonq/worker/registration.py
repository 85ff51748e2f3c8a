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
    hello: wire.Hello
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


def read_registration(code: Registered, registration: wire.Registration) -> bool:
    """Logs the answer to a manifest. Returns false if an outage has kept a part from being stored.

    At the first start, the refusal of a subscription raises `BatonError`.
    """
    for warning in registration.warnings:
        _logger.warning("%s", warning)
    is_final = True
    # Workflows first: their subscriptions are refused for the same cause, which says less.
    for one in sorted(registration.refusals, key=lambda one: one.kind != "workflow"):
        error = _error_of(one)
        workflow = code.workflows.get(one.name, {}) if one.kind == "workflow" else {}
        if _is_transient(error, awaits_upgrade=not _has_rules(workflow)):
            _logger.warning('the %s "%s" is not stored yet: %s', one.kind, one.name, error)
            is_final = False
        elif one.kind == "workflow":
            _refuse_workflow(code, one.name, error)
        elif one.kind == "subscription" and code.subscriptions.request.subscriptions:
            _fail(code, code.subscriptions.refusal_of_starts(error))
        else:
            _logger.error("the server refused the %ss: %s", one.kind, error)
    return is_final


def _error_of(refusal: wire.DeclarationRefusal) -> BatonError:
    details: dict[str, Any] = {"isUpgrading": refusal.is_upgrading}
    if refusal.HasField("index") and refusal.code == "invalid_argument":
        details["index"] = refusal.index
    if refusal.code == "invalid_workflow":
        details["problems"] = [{"field": refusal.field}]
    return BatonError(refusal.code, refusal.message, details)


def _fail(code: Registered, refusal: BatonError) -> None:
    if not code.has_registered:
        raise refusal from None
    _logger.error("%s", refusal)


def _refuse_workflow(code: Registered, name: str, error: BatonError) -> None:
    if refusal := code.subscriptions.refusal_of_workflow(name, error):
        _fail(code, refusal)
    else:
        _logger.error('the server refused the workflow "%s": %s', name, error)


def _has_rules(workflow: Mapping[str, Any]) -> bool:
    return "cancelOn" in workflow or "signalOn" in workflow


def _is_transient(error: BatonError, *, awaits_upgrade: bool) -> bool:
    is_upgrading = error.details.get("isUpgrading", _is_upgrading_in_released_words(error))
    return error.code in _TRANSIENT and (awaits_upgrade or not is_upgrading)


def _is_upgrading_in_released_words(error: BatonError) -> bool:
    """Released servers, which know no manifests, say it only in their text."""
    return "older release" in error.message


async def register(host: Host, code: Registered, features: Sequence[str]) -> None:
    """For a server that knows no manifests. Workflows go first: the others need them."""
    subscriptions = code.subscriptions
    if subscriptions.declared and FEATURE not in features:
        problem = "the server is too old for app events; upgrade it"
        _fail(code, subscriptions.declared[0].refusal("unavailable", problem))
    for one in code.hello.manifest.workflows:
        steps = wire.RemovedSteps(names=one.removed_steps)
        request = wire.PutWorkflowRequest(
            definition=one.definition, is_new_only=True, removed=steps
        )
        is_subscribed = _has_rules(code.workflows[one.name])
        try:
            await _call(host, "WorkflowService/Put", request, awaits_upgrade=not is_subscribed)
        except BatonError as error:
            _refuse_workflow(code, one.name, error)
    if subscriptions.request.subscriptions and FEATURE in features:
        try:
            _log_warnings(await _call(host, _SUBSCRIBE, subscriptions.request))
        except BatonError as error:
            _fail(code, subscriptions.refusal_of_starts(error))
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
            if not _is_transient(error, awaits_upgrade=awaits_upgrade):
                raise
        await asyncio.sleep(1)
