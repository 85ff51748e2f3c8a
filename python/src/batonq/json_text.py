"""Values as JSON. What JSON would lose is refused."""

import json
import re
from collections.abc import Iterator
from contextlib import suppress
from functools import partial
from typing import Any

from .errors import BatonError
from .marks import NAME, write_marked
from .secret_text import with_references
from .typed.binary import with_base64
from .typed.records import replaced
from .typed.set_order import with_sorted_sets
from .typed.zones import check_zones

_MASK = "**********"
_CHECKED = ("input", "result", "payload", "step", "state", "progress", "chunk")
"""Values whose name begins with one of these words are checked for losses. Log fields are not."""
_CONVERTED_KEY = re.compile(r'[{,]"(?:-?\d[\d.e+-]*|true|false|null)":')


def to_json(name: str, value: object) -> bytes:
    """Compact UTF-8. Models, dates and the like are converted as by Pydantic.

    Raises `invalid_argument` with the `name` of the value, such as `input`.
    """
    return with_references(tagged_json(name, value))


def tagged_json(name: str, value: object) -> bytes:
    """Like `to_json`, but each `secret(name)` keeps its tag until the job is sent."""
    try:
        text = write_marked(value, partial(_written, name))
    except (TypeError, ValueError, RecursionError) as error:
        raise not_json(name, error) from None
    # The escape of a lone surrogate is the same in Python and in JSON.
    return text.encode(errors="backslashreplace")


def _written(name: str, value: object) -> str:
    is_checked = name.partition(" ")[0] in _CHECKED
    with suppress(TypeError):
        text = _encode_plain(value)
        if is_checked and _CONVERTED_KEY.search(text):
            json.loads(text, object_pairs_hook=_check_keys)
        return text
    if is_checked:
        check_zones(name, value)
    try:
        return _encode(value)
    except TypeError:
        # The encoder does not call `default` for dictionary keys, so convert the whole value first.
        return _encode(_convert(value))


def _check_keys(members: list[tuple[str, Any]]) -> None:
    """The keys 1 and "1" have the same JSON, and a reader would keep only the last of them."""
    seen: set[str] = set()
    for key, _ in members:
        if key in seen and key != NAME:
            raise ValueError(f'two keys of a dictionary would both become "{key}"')
        seen.add(key)


def not_json(name: str, reason: object) -> BatonError:
    return BatonError("invalid_argument", f"{name} must be JSON: {reason}", {"field": name})


def check_unmasked(value: object, converted: object) -> None:
    """Raises `ValueError` if Pydantic has written asterisks in place of a secret."""
    if _MASK in repr(converted) and _has_secret(value):
        raise ValueError("a Pydantic secret would become asterisks; use str and a codec")


def _has_secret(value: object) -> bool:
    if hasattr(value, "get_secret_value"):
        return True
    if isinstance(value, dict):
        value = list(value.values())
    elif not isinstance(value, list | tuple | set | frozenset):
        kind = type(value)
        fields = getattr(kind, "model_fields", None) or getattr(kind, "__dataclass_fields__", ())
        value = [getattr(value, field, None) for field in fields]
    return any(map(_has_secret, value))


def _convert(value: object) -> Any:
    value = list(value) if isinstance(value, Iterator) else value
    try:
        converted = _jsonable(value)
    except ValueError:
        # If a model cannot write its bytes as text, Pydantic's error names no field. This one does.
        readable = replaced(value, lambda one: b"?" if type(one) is bytes else one)
        with_base64(readable, _jsonable(readable), can_mark=False)
        raise
    return with_sorted_sets(value, with_base64(value, converted, can_mark=False))


def _jsonable(value: object) -> Any:
    from pydantic_core import to_jsonable_python

    converted = to_jsonable_python(value, by_alias=True, round_trip=True, bytes_mode="base64")
    check_unmasked(value, converted)
    return converted


_encoder = partial(json.JSONEncoder, ensure_ascii=False, allow_nan=False, separators=(",", ":"))
_encode_plain = _encoder().encode
_encode = _encoder(default=_convert).encode
