"""Compares a value with what its reader would get."""

from collections import deque
from collections.abc import Container, Iterator, Mapping, Set
from datetime import datetime
from decimal import Decimal
from typing import Any, NamedTuple

from ..errors import BatonError
from ..secret_text import without_tags
from .records import fields_of, is_model, is_record
from .zones import has_zone

_SCALARS = (str, int, float, bool, type(None))
_SEQUENCES = (list, tuple, deque)


class Changed(BatonError):
    """A value fits its annotation, but would not arrive as it is."""

    def __init__(self, name: str, change: str) -> None:
        super().__init__("invalid_argument", f"{name} cannot be sent: {change}", {"field": name})


class Leeway(NamedTuple):
    """The differences that the annotations allow. Values are identified by their `id`."""

    untyped: Container[int]
    """Values that arrive as plain JSON."""
    ambiguous: Container[int]
    """Values that must keep their types. Pydantic converts all others to the declared type."""
    all_set: Container[int]
    """The unset fields of these models may arrive as set."""
    lost_zones: list[str]
    """Collects the paths of datetimes that lose their zone and keep only their offset."""
    keeps_values: bool = True
    """If false, only classes, keys and lost fields are compared."""
    keeps_scalar_types: bool = True
    keeps_excluded: bool = True


def difference(sent: Any, read: Any, path: str, leeway: Leeway | None = None) -> str | None:
    """Describes the first difference, or returns None. Names paths and classes, but no values."""
    if sent is read or (leeway and id(sent) in leeway.untyped):
        return None
    if _is_same_json(sent, read):
        return None
    if isinstance(read, Iterator) and isinstance(sent, _SEQUENCES):
        read = list(read)
    if type(sent) is not type(read):
        change = f"{path} of type {type(sent).__name__} would arrive as {type(read).__name__}"
        if not leeway or is_record(sent):
            return change
        is_no_conversion = type(sent) is bytes or sent is None or read is None
        if leeway.keeps_scalar_types and (is_no_conversion or id(sent) in leeway.ambiguous):
            return change
        if not _are_collections(sent, read):
            return None
    elif is_record(sent):
        return next(filter(None, _of_fields(sent, read, path, leeway)), None)
    if has_zone(sent) and not has_zone(read):
        if not leeway:
            return f"{path} would lose its time zone"
        leeway.lost_zones.append(path)
    if not _are_collections(sent, read):
        is_same = (leeway and not leeway.keeps_values) or _are_equal(sent, read)
        return None if is_same else f"{path} would arrive with another value"
    return next(filter(None, _of_members(sent, read, path, leeway)), None)


def rounded_integer(sent: Any, read: Any, path: str) -> str | None:
    """The place of an integer that a `float` annotation has converted to another number."""
    if type(sent) is int:
        return path if type(read) is float and is_rounded(sent, read) else None
    sent, read = (fields_of(one) if is_record(one) else one for one in (sent, read))
    parts: list[tuple[Any, Any, str]] = []
    if isinstance(sent, Mapping) and isinstance(read, Mapping):
        parts = [(sent[key], read[key], f"{path}.{key}") for key in sent if key in read]
    elif isinstance(sent, _SEQUENCES) and isinstance(read, _SEQUENCES):
        pairs = enumerate(zip(sent, read, strict=False))
        parts = [(one, other, f"{path}[{index}]") for index, (one, other) in pairs]
    return next(filter(None, (rounded_integer(*part) for part in parts)), None)


def is_rounded(integer: int, number: float) -> bool:
    # `float(integer)` can overflow.
    return number != integer and number == float(Decimal(integer))


def _is_same_json(sent: Any, read: Any) -> bool:
    """The usual case, for speed: a scalar, or named arguments that are scalars."""
    if type(sent) is dict and type(read) is dict and list(sent) == list(read):
        return all(
            type(key) is str and type(one) in _SCALARS and _is_same_json(one, read[key])
            for key, one in sent.items()
        )
    return type(sent) is type(read) and type(sent) in _SCALARS and sent == read


def _are_collections(sent: object, read: object) -> bool:
    kinds = (_SEQUENCES, Mapping, Set)
    return any(isinstance(sent, kind) and isinstance(read, kind) for kind in kinds)


def _of_members(sent: Any, read: Any, path: str, leeway: Leeway | None) -> Iterator[str | None]:
    if leeway and not leeway.keeps_values and type(sent) is dict and {*map(type, sent)} == {str}:
        # A TypedDict drops the keys that it does not declare.
        sent = {key: sent[key] for key in read} if read.keys() < sent.keys() else sent
    if len(sent) != len(read):
        yield f"{path} would arrive with {len(read)} members in place of {len(sent)}"
    elif isinstance(sent, _SEQUENCES):
        for index, (one, other) in enumerate(zip(sent, read, strict=True)):
            yield difference(one, other, f"{path}[{index}]", leeway)
    else:
        keys, kinds = {key: key for key in read}, set(map(type, read))
        for key, converted in zip(sent, read, strict=True):
            is_converted = leeway and id(key) not in leeway.ambiguous and type(key) not in kinds
            other = keys.get(key, converted)
            if (key not in keys and not is_converted) or difference(key, other, path, leeway):
                yield f"{path} would arrive without one of its {type(key).__name__} members"
            elif isinstance(sent, Mapping):
                yield difference(sent[key], read[other], f"{path}.{key}", leeway)


def _of_fields(sent: Any, read: Any, path: str, leeway: Leeway | None) -> Iterator[str | None]:
    kind, others = type(sent), fields_of(read)
    for name, one in fields_of(sent).items():
        found = difference(one, others[name], f"{path}.{name}", leeway)
        if not is_model(sent):
            yield found
        elif kind.model_fields[name].exclude and leeway and not leeway.keeps_excluded:
            continue
        elif name in sent.model_fields_set:
            is_lost = name not in read.model_fields_set and not _are_equal(one, others[name])
            advice = "check its aliases and `exclude`"
            yield f"{kind.__name__}.{name} would be lost; {advice}" if is_lost else found
        elif name in read.model_fields_set and not (
            leeway and (id(sent) in leeway.all_set or not leeway.keeps_values)
        ):
            yield f"{path}.{name} is unset, and would arrive as set"
        elif not kind.model_fields[name].exclude:
            yield found
    if is_model(sent) and (sent.model_extra or read.model_extra):
        yield difference(sent.model_extra, read.model_extra, path, leeway)


def _are_equal(sent: Any, read: Any) -> bool:
    if isinstance(sent, str):
        return bool(sent == read or without_tags(sent) == read)
    if isinstance(sent, Decimal):
        return bool(str(sent) == str(read) or (not sent.is_snan() and sent == read))
    if isinstance(sent, datetime) and isinstance(read, datetime):
        # Compare by parts: in the hour that DST repeats, `==` is always false across zones.
        clocks = [(one.utcoffset(), one.replace(tzinfo=None)) for one in (sent, read)]
        return clocks[0] == clocks[1]
    # Some classes cannot be compared, such as arrays.
    has_no_equality = type(sent).__eq__ is object.__eq__  # type: ignore[comparison-overlap]
    answer = (has_no_equality and type(sent) is type(read)) or sent == read
    return answer is not False
