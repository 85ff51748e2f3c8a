"""Checks options against their TypedDict, and converts them to the JSON of the REST API.

`Annotated[kind, low, high]` bounds a number, a duration in milliseconds, or a length.
"""

import re
from collections.abc import Mapping, Sequence
from datetime import UTC, datetime
from functools import cache
from types import NoneType, UnionType
from typing import (
    Annotated,
    Any,
    Literal,
    Required,
    Union,
    get_args,
    get_origin,
    get_type_hints,
    is_typeddict,
)

from .celery_names import advice
from .duration import Duration
from .errors import BatonError, milliseconds, refuse, shown


def read_options(table: Any, given: Mapping[str, Any], path: str = "") -> dict[str, Any]:
    """Turns `{"attempt_timeout": "5s"}` into `{"attemptTimeoutMs": 5000}`. None means absent.

    Raises `invalid_argument`.
    """
    rows = _rows(table)
    for name in given.keys() - rows.keys():
        from difflib import get_close_matches

        close = get_close_matches(str(name), rows, 1)
        hint = f'did you mean "{close[0]}"?' if close else f"the options are {', '.join(rows)}"
        refuse(f'unknown option "{path}{name}"' + (advice(name) or f"; {hint}"))
    for name in table.__required_keys__:
        if given.get(name) is None:
            refuse(f"{path}{name} is required")
    return {
        field: _read(path + name, given[name], kind, *bounds)
        for name, (field, kind, bounds) in rows.items()
        if given.get(name) is not None
    }


def read_part(table: Any, given: Mapping[str, Any]) -> dict[str, Any]:
    """Like `read_options`, but ignores the options that `table` does not declare."""
    return read_options(table, {name: given.get(name) for name in table.__annotations__})


def with_unique_scope(options: dict[str, Any]) -> dict[str, Any]:
    """Gives a job's unique key the scope `task`. A stored key without a scope means `namespace`."""
    return {"uniqueScope": "task", **options} if "uniqueKey" in options else options


def with_wants(options: Mapping[str, Any]) -> dict[str, Any]:
    """Converts REST options to gRPC, which nests `requires`, `prefers` and `slots` in `wants`."""
    fields = dict(options)
    wants = {name: fields.pop(name) for name in ("requires", "prefers", "slots") if name in fields}
    return {**fields, "wants": wants} if wants else fields


@cache
def _rows(table: Any) -> dict[str, tuple[str, Any, list[int]]]:
    rows = {}
    hints: dict[str, Any] = get_type_hints(table, include_extras=True)
    for name, hint in hints.items():
        hint = get_args(hint)[0] if get_origin(hint) is Required else hint
        kind, *bounds = get_args(hint) if get_origin(hint) is Annotated else (hint,)
        field = re.sub("_(.)", lambda match: match[1].upper(), name)
        rows[name] = (f"{field}Ms" if kind == Duration else field, kind, bounds)
    return rows


def _read(name: str, value: Any, kind: Any, *bounds: int) -> Any:
    if kind == Duration:
        return milliseconds(name, value, *bounds)
    read = _convert(name, value, kind)
    if bounds:
        low, high = bounds
        what, size = (name, read) if isinstance(read, int) else (f"the length of {name}", len(read))
        if not low <= size <= high:
            refuse(f"{what} must be {low} to {high}, got {size}")
    return read


def _convert(name: str, value: Any, kind: Any) -> Any:
    origin, parts = get_origin(kind), get_args(kind)

    def require(is_met: bool, wanted: str) -> None:
        if not is_met:
            refuse(f"{name} must be {wanted}, got {shown(value)}")

    if parts[1:] == (NoneType,):
        return _read(name, value, parts[0])
    if origin in (UnionType, Union):
        try:
            return _read(name, value, parts[1])
        except BatonError:
            return _read(name, value, parts[0])
    if origin is Sequence:
        require(isinstance(value, list | tuple), "a list")
        return [_read(f"{name}[{index}]", item, parts[0]) for index, item in enumerate(value)]
    if origin is Mapping or is_typeddict(kind):
        require(isinstance(value, Mapping), "a dictionary")
        if origin is None:
            return read_options(kind, value, f"{name}.")
        return {_read(name, key, str): _read(f"{name}.{key}", value[key], str) for key in value}
    if kind is datetime:
        is_aware = isinstance(value, datetime) and value.utcoffset() is not None
        require(is_aware, "a datetime with a time zone")
        return value.astimezone(UTC).isoformat(timespec="milliseconds")[:-6] + "Z"
    if origin is Literal:
        require(value in parts, " or ".join(map(repr, parts)))
    elif kind is not Any:
        is_kind = isinstance(value, kind) and isinstance(value, bool) == (kind is bool)
        require(is_kind, {int: "an integer", str: "a string"}.get(kind, f"a {kind.__name__}"))
    return value
