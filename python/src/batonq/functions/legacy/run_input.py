"""The input of a run of the older form. Each replay validates it, unless that would change it."""

import json
import logging
from contextlib import suppress
from typing import Any

from ...errors import BatonError
from ...signature import Signature
from ..core.history import INPUT, History
from ..program import Steps
from ..run_input import Reader, freeze, require_fit, thaw

_logger = logging.getLogger("batonq.worker")

#: The class of a record that counts only once a validator refuses the input, as after an expiry
#: date. Workers of earlier releases find no such class, and so ignore the record.
_FALLBACK = "(fallback)"
#: A larger copy could take a history beyond its limit.
_FALLBACK_BYTES_MAX = 1024 * 1024


def legacy_input(history: History, signature: Signature, text: bytes) -> Reader:
    """Its record is a marker, which workers of earlier releases ignore."""
    frozen = b""

    async def read(steps: Steps) -> Any:
        nonlocal frozen
        if recorded := history.of(INPUT).last.output or frozen:
            # Classes that have changed take the original input, as they do without a record.
            with suppress(Exception):
                value = thaw(signature, json.loads(recorded))
                if _has_same_form(signature, text, value):
                    return value
        try:
            value = signature.value_of(text)
        except BatonError as error:
            with suppress(Exception):
                return _fallback_of(signature, text, json.loads(recorded))
            if steps.replay.cursor.first_missed():
                steps.replay.reject(f"The code no longer accepts the input of the run: {error}")
            raise
        is_new = not recorded and (not history.has_begun or INPUT in history.resets)
        try:
            if is_new and _is_unsteady(signature, text, value):
                frozen = freeze(signature, value)
                steps.replay.cursor.mark(INPUT, frozen)
                return thaw(signature, json.loads(frozen))
        except BatonError as error:
            _logger.warning("computed defaults of the input may change in a replay: %s", error)
        if not recorded and len(text) <= _FALLBACK_BYTES_MAX and _has_validator(signature):
            with suppress(BatonError):
                frozen = b'{"$class":"%s","of":%s}' % (_FALLBACK.encode(), freeze(signature, value))
                steps.replay.cursor.mark(INPUT, frozen)
        return value

    return read


def _fallback_of(signature: Signature, text: bytes, record: Any) -> Any:
    """Raises unless the record is a fallback that fits the current parameters."""
    if record["$class"] != _FALLBACK:
        raise LookupError("the record is no fallback")
    value = thaw(signature, record["of"])
    require_fit(signature, record["of"], value, signature.unvalidated(text))
    return value


def _has_validator(signature: Signature) -> bool:
    nodes = signature.schema_nodes
    return any(node["type"].startswith("function-") or node.get("post_init") for node in nodes)


def _has_same_form(signature: Signature, text: bytes, value: Any) -> bool:
    """False if a deployment has given the parameters other types."""
    try:
        return _form_of(value) == _form_of(signature.value_of(text))
    except BatonError:
        return True


def _form_of(value: Any) -> object:
    if isinstance(value, dict):
        return {key: _form_of(item) for key, item in value.items()}
    return frozenset if isinstance(value, set | frozenset) else type(value)


def _is_unsteady(signature: Signature, text: bytes, value: object) -> bool:
    """Whether it depends on a clock, on chance, or on the hash seed of the process."""
    nodes = signature.schema_nodes
    return any(
        "now_op" in node
        or node["type"] in ("set", "frozenset")
        or node.get("default_factory", list) not in (list, dict)
        for node in nodes
    ) or (
        any(node["type"].startswith("function-") for node in nodes)
        and signature.value_of(text) != value
    )
