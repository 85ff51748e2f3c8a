"""Generated annotations with their values, and a description that shares no code with the SDK."""

import dataclasses
import enum
import itertools
import re
from datetime import UTC, date, datetime, time, timedelta, timezone
from decimal import Decimal
from typing import Annotated, Any, Literal, NamedTuple, Union
from uuid import UUID, uuid4

from hypothesis import strategies as st
from pydantic import BaseModel, ConfigDict, Field, create_model
from typing_extensions import TypedDict


class Kind(NamedTuple):
    annotation: Any
    values: Any
    #: JSON has no place for the class of a key or of a member of a set, so they may be refused.
    may_be_refused: bool = False


class Colour(enum.Enum):
    RED = "red"
    SEVEN = 7


class Right(enum.Flag):
    READ = 1
    WRITE = 2


OFFSETS = st.sampled_from([None, UTC, timezone(timedelta(hours=-3, minutes=-30))])
TEXTS = st.text(max_size=5) | st.sampled_from(["2026-01-01", "aGk=", "1.5", "red", "$batonq"])
KEYS = [
    Kind(int, st.integers()),
    Kind(str, TEXTS),
    Kind(UUID, st.uuids()),
    Kind(date, st.dates()),
]
LEAVES = [
    *KEYS,
    Kind(bool, st.booleans()),
    Kind(float, st.floats(allow_nan=False, allow_infinity=False)),
    Kind(bytes, st.binary(max_size=6) | st.just(b"hi")),
    Kind(Decimal, st.decimals(-(10**20), 10**20, places=2)),
    Kind(datetime, st.datetimes(datetime(2, 1, 1), datetime(9_998, 1, 1), timezones=OFFSETS)),
    Kind(time, st.times()),
    Kind(timedelta, st.timedeltas(timedelta(-1_000), timedelta(1_000))),
    Kind(Colour, st.sampled_from(Colour)),
    Kind(Right, st.sampled_from([Right(0), Right.READ, Right.READ | Right.WRITE])),
    Kind(Literal["a", 1], st.sampled_from(["a", 1])),
    Kind(Annotated[str, Field(pattern=r"^\w+$")], st.sampled_from(["Köln", "a"])),
    Kind(Annotated[bytes, Field(max_length=4)], st.binary(max_size=4)),
    Kind(Annotated[int, Field(lt=2**63)], st.sampled_from([0, 2**63 - 1])),
]
_numbers = itertools.count()


def _of(annotation, values, *parts):
    return Kind(annotation, values, any(part.may_be_refused for part in parts))


def _model(fields, base=None, extra="ignore"):
    config = {"__base__": base} if base else {"__config__": ConfigDict(extra=extra)}
    return create_model(f"Model{next(_numbers)}", **config, **fields)


def _dataclass(fields, bases=()):
    return dataclasses.make_dataclass(f"Data{next(_numbers)}", fields, bases=bases)


def union(one, other):
    kind = _of(Union[one.annotation, other.annotation], one.values | other.values, one, other)  # noqa: UP007
    has_typed_keys = re.search(r"dict\[(?!str,)", repr(kind.annotation)) is not None
    return kind._replace(may_be_refused=kind.may_be_refused or has_typed_keys)


def patch(part, extra):
    """With fields that are often unset."""
    fields = {
        "a": (Union[part.annotation, None], Field(None, alias="A")),  # noqa: UP007
        "count": (int, 3),
        "id": (UUID, Field(default_factory=uuid4)),
    }
    model = _model(fields, extra=extra)
    optional = {"A": part.values | st.none(), "count": st.just(3), "id": st.uuids()}
    # Without a mark, a default that differs each time can only arrive as set.
    required = {} if extra == "ignore" else {"id": optional.pop("id")}
    given = st.fixed_dictionaries(required, optional=optional)
    return _of(model, given.map(lambda values: model(**values)), part)


def twins(part, is_model, is_subclass):
    """Two classes that JSON cannot tell apart, or one with its subclass."""
    if is_model:
        first = _model({"a": (part.annotation, ...)})
        fields = {"b": (int, ...)} if is_subclass else {"a": (part.annotation, ...)}
        second = _model(fields, first if is_subclass else None)
    else:
        first = _dataclass([("a", part.annotation)])
        fields = [("b", int)] if is_subclass else [("a", part.annotation)]
        second = _dataclass(fields, (first,) * is_subclass)
    more = {"b": st.integers(0, 9)} if is_subclass else {}
    values = st.builds(first, a=part.values) | st.builds(second, a=part.values, **more)
    return _of(first if is_subclass else first | second, values, part)


def typed_dict(part):
    kind = TypedDict(f"Typed{next(_numbers)}", {"a": part.annotation})  # noqa: UP013
    return _of(kind, st.fixed_dictionaries({"a": part.values}), part)


def keyed(key, part):
    values = st.dictionaries(key.values, part.values, max_size=2)
    return _of(dict[key.annotation, part.annotation], values, key, part)


def _composed(parts):
    keys = st.sampled_from(KEYS)
    keys |= st.builds(union, keys, keys).map(lambda kind: kind._replace(may_be_refused=True))
    return st.one_of(
        st.builds(union, parts, parts),
        st.builds(patch, parts, st.sampled_from(["ignore", "forbid", "allow"])),
        st.builds(twins, parts, st.booleans(), st.booleans()),
        st.builds(typed_dict, parts),
        st.builds(keyed, keys, parts),
        parts.map(lambda it: _of(list[it.annotation], st.lists(it.values, max_size=2), it)),
        parts.map(lambda it: _of(tuple[it.annotation, int], st.tuples(it.values, st.just(1)), it)),
        keys.map(lambda it: _of(set[it.annotation], st.sets(it.values, max_size=2), it)),
    )


KINDS = st.recursive(st.sampled_from(LEAVES), _composed, max_leaves=4)


def described(value):
    """Equal only for values of equal classes, members and set fields."""
    name = type(value).__name__
    if isinstance(value, BaseModel):
        return f"{name}({described(dict(value))}, {sorted(value.model_fields_set)})"
    if dataclasses.is_dataclass(value):
        return f"{name}({described(vars(value))})"
    if isinstance(value, dict):
        return f"{name}{sorted(f'{described(k)}: {described(v)}' for k, v in value.items())}"
    if isinstance(value, set):
        return f"set{sorted(map(described, value))}"
    if isinstance(value, list | tuple):
        return f"{name}{[described(one) for one in value]}"
    return f"{name} {value.isoformat() if isinstance(value, datetime | time) else ascii(value)}"
