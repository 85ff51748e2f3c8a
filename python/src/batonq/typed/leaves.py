"""Pairs each scalar in a value with its place in the JSON of that value."""

from collections import deque
from collections.abc import Container, Iterable, Iterator, Mapping, Set
from contextlib import suppress
from typing import Any, NamedTuple

from ..marks import MARK
from .records import fields_of, is_model, is_record, key_of


class Leaf(NamedTuple):
    value: Any
    holder: Any
    """The list or dictionary of the JSON that has the value under `key`."""
    key: Any
    path: str
    config: Mapping[str, Any]
    """Pydantic's configuration of the class around the value."""
    among: Container[Any]
    """The set that contains the value, whose order differs from its JSON's. Else `(value,)`."""

    @property
    def json(self) -> Any:
        return self.holder[self.key]


def leaves(value: object, box: list[Any], name: str, config: Mapping[str, Any]) -> Iterator[Leaf]:
    """`box` has the parsed JSON as its only item. Objects that have a mark are skipped."""
    return _leaves(Leaf(value, box, 0, name, config, (value,)))


def _leaves(at: Leaf) -> Iterator[Leaf]:
    value, plain, config = at.value, at.json, at.config
    if is_model(value):
        config = value.model_config
    elif is_record(value):
        config = getattr(value, "__pydantic_config__", config)
    if getattr(type(value), "__pydantic_root_model__", False):
        yield from _leaves(at._replace(value=value.root, config=config, among=(value.root,)))
    elif isinstance(plain, list):
        items: Iterable[Any] = value if isinstance(value, list | tuple | deque | Set) else ()
        for index, one in zip(range(len(plain)), items, strict=False):
            among: Container[Any] = value if isinstance(value, Set) else (one,)
            yield from _leaves(Leaf(one, plain, index, f"{at.path}[{index}]", config, among))
    elif not isinstance(plain, dict):
        yield at
    elif MARK not in plain:
        for key, one in members_of(value, plain):
            if key in plain:
                yield from _leaves(Leaf(one, plain, key, f"{at.path}.{key}", config, (one,)))
        for name, holder, key in _nested_aliases(value, plain):
            one = getattr(value, name)
            yield from _leaves(Leaf(one, holder, key, f"{at.path}.{name}", config, (one,)))


def _nested_aliases(value: Any, plain: dict[str, Any]) -> Iterator[tuple[str, Any, Any]]:
    """The fields that a model reads by an `AliasPath`, each with its holder and key in the JSON."""
    for name, info in (type(value).model_fields if is_model(value) else {}).items():
        alias = info.validation_alias
        for path in (getattr(one, "path", []) for one in getattr(alias, "choices", [alias])):
            with suppress(LookupError, TypeError):
                holder: Any = plain
                for step in path[:-1]:
                    holder = holder[step]
                if holder[path[-1]] is not None:
                    yield name, holder, path[-1]
                    break


def members_of(value: Any, plain: dict[str, Any]) -> list[tuple[str, Any]]:
    """Returns the members of a record or mapping, each with its key in the JSON."""
    if is_record(value):
        fields = [(_key_in(plain, value, name), one) for name, one in fields_of(value).items()]
        return [*fields, *(getattr(value, "__pydantic_extra__", None) or {}).items()]
    if not isinstance(value, Mapping):
        return []
    if all(type(key) is str for key in value):
        return list(value.items())
    return list(zip(plain, value.values(), strict=True)) if len(plain) == len(value) else []


def _key_in(plain: dict[str, Any], record: Any, field: str) -> str:
    """A sender in another language may have used any name under which the field is read."""
    info = type(record).model_fields[field] if is_model(record) else None
    alias = getattr(info, "validation_alias", None)
    keys = (key_of(record, field), *getattr(alias, "choices", [alias]))
    return next((key for key in keys if isinstance(key, str) and key in plain), field)
