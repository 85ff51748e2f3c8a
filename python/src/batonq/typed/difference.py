"""Compares a value with what its reader would get."""

from collections import deque
from collections.abc import Container, Iterator, Mapping, Set
from datetime import datetime
from decimal import Decimal
from typing import Any, NamedTuple

from ..secret_text import without_tags
from .records import fields_of, is_model, is_record

_SEQUENCES = (list, tuple, deque)


class Leeway(NamedTuple):
    """What the annotations allow, by the `id` of values. Without it, all types must be equal."""

    untyped: Container[int]
    """These arrive as plain JSON."""
    ambiguous: Container[int]
    """These must keep their types. Pydantic converts any other to the one that is declared."""
    keeps_unset: bool = True


def difference(sent: Any, read: Any, path: str, leeway: Leeway | None = None) -> str | None:
    """The first one. It names places and classes, but no value."""
    if sent is read or (leeway and id(sent) in leeway.untyped):
        return None
    if type(sent) is not type(read):
        if not leeway or id(sent) in leeway.ambiguous or is_record(sent) or type(sent) is bytes:
            return f"{path} of type {type(sent).__name__} would arrive as {type(read).__name__}"
        if not _are_collections(sent, read):
            return None
    elif is_record(sent):
        return next(filter(None, _of_fields(sent, read, path, leeway)), None)
    if not _are_collections(sent, read):
        return None if _are_equal(sent, read) else f"{path} would arrive with another value"
    return next(filter(None, _of_members(sent, read, path, leeway)), None)


def _are_collections(sent: object, read: object) -> bool:
    kinds = (_SEQUENCES, Mapping, Set)
    return any(isinstance(sent, kind) and isinstance(read, kind) for kind in kinds)


def _of_members(sent: Any, read: Any, path: str, leeway: Leeway | None) -> Iterator[str | None]:
    if len(sent) != len(read):
        yield f"{path} would arrive with {len(read)} members in place of {len(sent)}"
    elif isinstance(sent, _SEQUENCES):
        for index, (one, other) in enumerate(zip(sent, read, strict=True)):
            yield difference(one, other, f"{path}[{index}]", leeway)
    else:
        keys = {key: key for key in read}
        for key in sent:
            if key not in keys or (type(key) is not str and difference(key, keys[key], "", leeway)):
                yield f"{path} would arrive without one of its {type(key).__name__} members"
            elif isinstance(sent, Mapping):
                yield difference(sent[key], read[key], f"{path}.{key}", leeway)


def _of_fields(sent: Any, read: Any, path: str, leeway: Leeway | None) -> Iterator[str | None]:
    kind, others = type(sent), fields_of(read)
    for name, one in fields_of(sent).items():
        found = difference(one, others[name], f"{path}.{name}", leeway)
        if not is_model(sent):
            yield found
        elif name in sent.model_fields_set:
            is_lost = found and name not in read.model_fields_set
            advice = "check its aliases and `exclude`"
            yield f"{kind.__name__}.{name} would be lost; {advice}" if is_lost else found
        elif name in read.model_fields_set and (not leeway or leeway.keeps_unset):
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
    if isinstance(sent, datetime) and sent.utcoffset() is not None:
        # In the hour that a clock change repeats, a time equals none of another zone.
        clocks = [(one.utcoffset(), one.replace(tzinfo=None)) for one in (sent, read)]
        return clocks[0] == clocks[1]
    # Some classes cannot be compared, such as arrays.
    answer = type(sent).__eq__ is object.__eq__ or sent == read  # type: ignore[comparison-overlap]
    return answer is not False
