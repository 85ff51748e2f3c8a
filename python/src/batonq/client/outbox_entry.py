"""A submission as a row of the outbox."""

from base64 import b64encode
from collections.abc import Callable
from typing import Any, Literal, NamedTuple

from ..errors import BatonError
from ..started_by import started_by
from ..tracing import trace_parent
from ..values.opaque import Opaque
from ..values.sealing import without_secret_escapes
from .api import Payload, new_id
from .follow_ups import follow_up_keys
from .settings import Settings
from .submissions import ENTRY_NAME, Submission

_INPUT_BYTES_MAX = 32 * 1024 * 1024


class NewEntry(NamedTuple):
    id: str
    namespace: str
    kind: str
    name: str
    input: str
    options: dict[str, Any]


Detour = Callable[[Settings, Literal["job", "run"], list[Submission]], list[NewEntry] | None]

DETOURS: list[Detour] = []
"""Hooks of frameworks such as Django.

Each sees the submissions that have no `tx`, and may write them to an outbox. It then returns the
entries, whose ids go into the handles, or else None.
"""


def take_detour(
    settings: Settings, kind: Literal["job", "run"], submissions: list[Submission]
) -> list[NewEntry] | None:
    return next(filter(None, (detour(settings, kind, submissions) for detour in DETOURS)), None)


def entry_of(
    settings: Settings, kind: Literal["job", "run", "signal"], one: Submission
) -> NewEntry:
    text = entry_text(settings, one.input)
    is_json = one.options.get("inputContentType", "").lower() in ("", "application/json")
    if not is_json and text.startswith("{"):
        text = f'"{b64encode(text.encode()).decode()}"'  # Bytes are base64, also encrypted ones.
    options = one.options
    if kind != "signal":
        with follow_up_keys(settings, kind, [one], in_outbox=True) as [keyed]:
            options = keyed.options
        if parent := trace_parent():
            options = {**options, "traceParent": parent}
    if kind == "run" and one.name == ENTRY_NAME:
        options = {"idempotencyKey": new_id(), **options}
    if starter := started_by():
        options = {**options, "startedBy": starter}
    return NewEntry(new_id(), settings.namespace, kind, one.name, text, options)


def entry_text(settings: Settings, payload: Payload) -> str:
    codec, text = settings.codec, payload.json
    if codec is not None and codec.key_id is not None:
        text = without_secret_escapes(text) if payload.names_secrets else text
        fingerprint = codec.fingerprint(text)[:32].hex() if payload.is_compared else ""
        text = Opaque(None, codec.key_id, fingerprint, b64encode(codec.encode(text))).text()
    if len(text) > _INPUT_BYTES_MAX:
        # The table's own check would abort the caller's transaction.
        limit = f"at most {_INPUT_BYTES_MAX} bytes in the outbox, got {len(text)}"
        raise BatonError("payload_too_large", f"{payload.field} must be {limit}")
    return text.decode()
