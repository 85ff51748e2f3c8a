"""From entries to gRPC requests. Any SDK or the SQL function may have written their options."""

import json
import math
import re
from base64 import b64decode
from collections.abc import Callable, Iterable, Mapping
from datetime import UTC, datetime
from email.utils import parsedate_to_datetime
from typing import Any, NamedTuple

from google.protobuf.json_format import ParseDict, ParseError
from google.protobuf.message import Message

from ..client.api import Payload
from ..errors import BatonError, milliseconds, refuse, shown
from ..gen import wire
from ..memory import parsed_bytes_of
from ..options import with_wants
from ..values.opaque import as_opaque, escape
from .store import ENTRY_BYTES_MAX, Entry

Seal = Callable[[Payload], bytes]

_NOT_OPTIONS = {
    *("task", "workflow", "definition", "input", "wants"),
    *("waitedMs", "isInOrder", "followsAllJobs", "eventsAfterMs"),
}
_RFC_3339 = (
    r"(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d)(?::(\d\d)(?:[.,](\d+))?)? ?"
    r"(?:Z|UTC|GMT|(?:UTC|GMT)?([-+]\d\d):?(\d\d)?)"
)


class Rpc(NamedTuple):
    method: str
    request: Message


def rpc_of(entry: Entry, seal: Seal) -> Rpc:
    """Raises `invalid_argument`, `payload_too_large`, and the errors of `seal`."""
    if not entry.options or parsed_bytes_of(entry.options.encode()) > ENTRY_BYTES_MAX:
        message = f"the entry would take more than {ENTRY_BYTES_MAX} bytes"
        raise BatonError("payload_too_large", f"{message}; retry it in a relay with more memory")
    try:
        options = json.loads(entry.options)
        if entry.kind == "job":
            return Rpc("JobService/Submit", _job(entry, options, seal))
        if entry.kind == "signal":
            return _signal(entry, options, seal)
        if entry.kind == "event":
            return Rpc("AppEventService/Emit", _event(entry, options, seal))
        return Rpc("RunService/Start", _run(entry, options, seal))
    except (
        ParseError,
        ValueError,
        TypeError,
        AttributeError,
        OverflowError,
        RecursionError,
    ) as error:
        refuse(f"the entry is invalid: {error}")


def _job(entry: Entry, options: dict[str, Any], seal: Seal) -> wire.JobSpec:
    job = wire.JobSpec(
        task=entry.name,
        waited_ms=entry.waited_ms,
        is_in_order=bool(entry.is_in_order) or None,
        follows_all_jobs=bool(entry.is_reordered) or None,
    )
    _check_names(options.keys() & {"wants"}, set())
    options = with_wants(options)
    if wants := options.pop("wants", None):
        _fill(job.wants, wants)
    _fill(job, options)
    # Reads entries of up to release 0.5, in which all tasks share a unique key without a scope.
    if job.unique_key and not job.unique_scope:
        job.unique_scope = "namespace"
    text, is_compared = entry.input.encode(), bool(job.idempotency_key)
    if job.input_content_type.lower() in ("", "application/json"):
        job.input = seal(Payload("input", text, is_compared, names_secrets=True))
        return job
    if not text.lstrip().startswith(b'"'):  # Anything else could fill the memory when parsed.
        refuse("input must be a JSON string in base64 when inputContentType is set")
    # PostgreSQL's `encode` breaks lines.
    base64 = json.loads(text).replace("\n", "").encode()
    content = b64decode(base64, validate=True)
    if (encoded := as_opaque(content)) and not encoded.stored:
        job.input = seal(Payload("input", content))
    else:
        sealed = seal(Payload("input", b'"%b"' % base64, is_compared))
        looks_opaque = as_opaque(content.replace(b"~", b""))
        job.input = sealed if as_opaque(sealed) else escape(content) if looks_opaque else content
    return job


def _run(entry: Entry, options: Mapping[str, Any], seal: Seal) -> wire.StartRunRequest:
    run = wire.StartRunRequest(workflow=entry.name, waited_ms=entry.waited_ms)
    _fill(run, options)
    if entry.is_overtaken and entry.written_at_ms is not None:
        run.events_after_ms = entry.written_at_ms
    run.input = seal(Payload("input", entry.input.encode(), bool(run.idempotency_key))).decode()
    return run


def _event(entry: Entry, options: Mapping[str, Any], seal: Seal) -> wire.EmitRequest:
    known = {"correlationId", "idempotencyKey", "debounce", "traceParent", "tags"}
    _check_names(options, {*known, "startedBy", "retentionMs"})
    tags = wire.AppEventTags()
    _fill(tags, {"tags": options.get("tags", [])})
    return wire.EmitRequest(
        event=options.get("correlationId"),
        id=options.get("idempotencyKey") or entry.id,
        payload=seal(Payload("payload", entry.input.encode(), is_compared=True)),
        trace_parent=options.get("traceParent"),
        started_by=options.get("startedBy"),
        retention_ms=options.get("retentionMs"),
        tag_list=tags,
        written_at_ms=entry.written_at_ms,
        is_overtaken=entry.is_overtaken,
    )


def _signal(entry: Entry, options: Mapping[str, Any], seal: Seal) -> Rpc:
    _check_names(options, {"name", "id", "to", "startInput", "debounce", "startedBy"})
    started_by = options.get("startedBy")
    name, id, to = options.get("name", ""), options.get("id", entry.id), options.get("to")
    payload = entry.input.encode()
    if not name.startswith("approval:"):  # The server must be able to read an approval.
        payload = seal(Payload("payload", payload, is_compared=True))
    if to is None:
        signal = wire.SignalRunRequest(
            run_id=entry.name,
            name=name,
            payload=payload.decode(),
            signal_id=id,
            started_by=started_by,
        )
        return Rpc("RunService/Signal", signal)
    if isinstance(to, str):
        address = wire.RunAddress(run_id=to)
    else:
        _check_names(to, {"workflow", "key", "start"})
        address = wire.RunAddress(workflow=to.get("workflow"), key=to.get("key"))
        if "start" in to:
            start = entry._replace(name=address.workflow, input=options.get("startInput", "null"))
            address.start.CopyFrom(_run(start, to["start"], seal))
    message = wire.SendMessageRequest(
        to=address, name=name, payload=payload, id=id, started_by=started_by
    )
    return Rpc("RunService/Send", message)


def _check_names(options: Iterable[str], names: set[str]) -> None:
    for name in set(options) - names:
        refuse(f"unknown option {shown(name)}")


def _fill(message: Any, options: Mapping[str, Any]) -> None:
    """Options have the JSON names of their fields. A duration may be text, without its `Ms`."""
    names = {field.json_name for field in message.DESCRIPTOR.fields} - _NOT_OPTIONS
    _check_names(options, names | {name.removesuffix("Ms") for name in names})
    for name, value in options.items():
        if name not in names:
            if f"{name}Ms" in options or not (isinstance(value, str) or value == 0):
                refuse(f'give option {name} once: as text such as "5m", or as {name}Ms')
            name += "Ms"
        if name.endswith("Ms"):
            ms = milliseconds(name, value) if isinstance(value, str) else math.ceil(value)
            ParseDict({name: ms}, message)
        elif name == "runAt":
            since = _instant(value) - datetime(1970, 1, 1, tzinfo=UTC)
            message.run_at.seconds = since.days * 86_400 + since.seconds
            message.run_at.nanos = since.microseconds * 1_000
        elif name in ("retry", "debounce"):
            getattr(message, name).SetInParent()
            _fill(getattr(message, name), value)
        else:
            ParseDict({name: value}, message)


def _instant(text: str) -> datetime:
    if parts := re.fullmatch(_RFC_3339, text.strip(), re.I):
        day, time, second, fraction, _, minutes = parts.groups("00")
        offset = f"{parts[5] or '+00'}:{minutes}"
        return datetime.fromisoformat(f"{day}T{time}:{second}.{fraction[:3]:0<3}{offset}")
    if not re.search(r" (GMT|UTC|[-+]\d{4})$", text):
        refuse(f"option runAt must be a time such as 2026-11-22T14:00:00Z, got {shown(text)}")
    return parsedate_to_datetime(text)
