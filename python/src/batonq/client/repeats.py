"""Recognises a call that an earlier SDK has made with the same idempotency key or message id.

The server compares JSON, or only a fingerprint if that is encrypted. It cannot know that two forms
stand for one value. A conflict has had no effect, so the call is sent again in its earlier form.
"""

from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from typing import TypeVar

from ..errors import BatonError
from ..marks import read_marked
from ..typed.earlier import names_types
from .api import Api, Payload

T = TypeVar("T")

_CONFLICT = "idempotency_conflict"


async def send_sealed(
    api: Api, payloads: Sequence[Payload], send: Callable[[list[bytes]], Awaitable[T]]
) -> T:
    """`send` gets the sealed payloads, and must make a new request id each time."""
    sealed = await api.seal(*payloads)
    untried: dict[int, list[bytes]] = {}
    conflict: BatonError | None = None
    while True:
        try:
            return await send(sealed)
        except BatonError as error:
            items = error.details.get("items") or [{"index": 0, "code": error.code}]
            codes = {item["code"] for item in items}
            if conflict and "invalid_input" in codes:
                raise conflict from None
            # An earlier form names no class, so a decline would pass for a repeat of an approval.
            if codes != {_CONFLICT} or error.details.get("isOtherClass"):
                raise
            conflict = error
        for at in (item["index"] for item in items):
            if at not in untried:
                untried[at] = _earlier_forms(payloads[at])
            if not (forms := untried[at]):
                raise conflict
            [sealed[at]] = await api.seal(payloads[at]._replace(json=forms.pop(0)))


def _earlier_forms(payload: Payload) -> list[bytes]:
    with suppress(BatonError):
        if not names_types(read_marked(payload.json)):
            return [one for one in dict.fromkeys(payload.earlier()) if one != payload.json]
    return []
