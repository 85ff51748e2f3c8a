"""The messages of a worker's manifest, and the server's answer to it."""

import logging
from collections.abc import Mapping
from typing import Any, Protocol

from google.protobuf.json_format import ParseDict

from ..app_events.subscriptions import Subscriptions
from ..errors import BatonError
from ..gen import wire
from ..json_text import to_json
from ..options import with_wants
from ..values import escape

_TRANSIENT = ("connection_failed", "unavailable", "internal")
_logger = logging.getLogger("batonq.worker")


class Registered(Protocol):
    """The part of a worker's `Settings` that `read_registration` needs."""

    has_registered: bool
    subscriptions: Subscriptions


def task_message(name: str, definition: Mapping[str, Any]) -> wire.TaskDefinition:
    """Converts a task's definition from the form of the REST API to its protobuf message."""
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

    At the first start, any other refusal raises `BatonError`. A worker that has started only logs
    it: otherwise one change of a role would stop all workers at once.
    """
    for warning in registration.warnings:
        _logger.warning("%s", warning)
    is_final = True
    # Workflows come first. A refused workflow also gets its subscriptions refused, with a less
    # helpful message.
    for one in sorted(registration.refusals, key=lambda one: one.kind != "workflow"):
        error = _error_of(one)
        if error.code in _TRANSIENT:
            _logger.warning('the %s "%s" is not stored yet: %s', one.kind, one.name, error)
            is_final = False
        elif code.has_registered:
            _logger.error("%s", _explained(code.subscriptions, one, error))
        else:
            raise _explained(code.subscriptions, one, error) from None
    return is_final


def _error_of(refusal: wire.DeclarationRefusal) -> BatonError:
    details: dict[str, Any] = {}
    if refusal.HasField("index") and refusal.code == "invalid_argument":
        details["index"] = refusal.index
    if refusal.code == "invalid_workflow":
        details["problems"] = [{"field": refusal.field}]
    return BatonError(refusal.code, refusal.message, details)


def _explained(
    subscriptions: Subscriptions, refusal: wire.DeclarationRefusal, error: BatonError
) -> BatonError:
    """The error with the declaration's name, or with its place in the code."""
    if refusal.kind == "subscription" and subscriptions.specs:
        return subscriptions.refusal_of_starts(error)
    if refusal.kind == "workflow" and (
        placed := subscriptions.refusal_of_workflow(refusal.name, error)
    ):
        return placed
    message = f'the server refused the {refusal.kind} "{refusal.name}": {error.message}'
    return BatonError(error.code, message, error.details)
