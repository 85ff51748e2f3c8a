"""Pydantic models and dataclasses."""

import copy
from collections.abc import Callable, Iterator
from typing import Any


def is_model(value: object) -> bool:
    return hasattr(type(value), "model_fields") and hasattr(value, "model_fields_set")


def is_record(value: object) -> bool:
    return is_model(value) or hasattr(type(value), "__dataclass_fields__")


def fields_of(record: Any) -> dict[str, Any]:
    if is_model(record):
        return {name: getattr(record, name, None) for name in type(record).model_fields}
    from dataclasses import fields

    return {field.name: getattr(record, field.name, None) for field in fields(record)}


def key_of(record: Any, field: str) -> str:
    """The name of a field in JSON."""
    info = getattr(type(record), "__pydantic_fields__", None) or getattr(
        type(record), "model_fields", {}
    )
    return getattr(info.get(field), "serialization_alias", None) or field


def reads_unknown_members(record: Any) -> bool:
    """Whether the model by itself would refuse a mark, keep it, or give it to a validator."""
    return is_model(record) and (
        type(record).model_config.get("extra") in ("forbid", "allow")
        or any(
            one.info.mode != "after"
            for one in type(record).__pydantic_decorators__.model_validators.values()
        )
    )


def name_of(kind: type) -> str:
    return f"{kind.__module__}:{kind.__qualname__}".removeprefix("builtins:")


def without_iterators(value: Any) -> Any:
    """Replaces iterators by lists, because a value is serialised more than once."""

    def listed(one: Any) -> Any:
        return [without_iterators(member) for member in one] if isinstance(one, Iterator) else one

    return replaced(value, listed) if _has_iterator(value) else value


def _has_iterator(value: Any) -> bool:
    if type(value) in (str, int, float):
        return False
    if type(value) in (dict, list, tuple):
        return any(map(_has_iterator, value.values() if type(value) is dict else value))
    return _has_iterator(fields_of(value)) if is_record(value) else isinstance(value, Iterator)


def replaced(value: Any, replace: Callable[[Any], Any]) -> Any:
    """Returns a copy with `replace` applied to each member that is not a record or collection."""
    if is_record(value):
        other = copy.copy(value)
        for name, member in fields_of(value).items():
            object.__setattr__(other, name, replaced(member, replace))
        return other
    if type(value) is dict:
        return {key: replaced(member, replace) for key, member in value.items()}
    if type(value) in (list, tuple):
        return type(value)(replaced(member, replace) for member in value)
    return replace(value)
