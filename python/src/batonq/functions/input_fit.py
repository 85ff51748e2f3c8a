"""Checks that an input recorded by older code still has the types that the code declares.

It reads Pydantic's schema, and runs no validator. Where a validator or a default may have given a
value another type than its annotation, the value fits.
"""

import dataclasses
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from datetime import date, datetime, time, timedelta
from decimal import Decimal
from typing import Any
from uuid import UUID

Node = Mapping[str, Any]

#: The Python classes for each type of schema node. An error message names the first class.
_CLASSES: dict[str, tuple[type, ...]] = {
    **{kind.__name__: (kind,) for kind in (str, bytes, bool, int, list, tuple, set, frozenset)},
    **{kind.__name__.lower(): (kind,) for kind in (date, datetime, time, timedelta, Decimal, UUID)},
    "float": (float, int),
    "dict": (dict,),
    "typed-dict": (dict,),
}


def misfit_of(nodes: list[dict[str, Any]], value: object, given: object) -> str | None:
    """Describes the first type mismatch in `value`, if there is one.

    `nodes` are all parts of the schema, its root first. `given` is the JSON that the caller sent.
    """
    if not nodes:
        return None
    named = {node["ref"]: node for node in nodes if "ref" in node}

    def misfits(node: Node, one: Any, path: str) -> Iterator[str]:
        kind = node["type"]
        if kind == "definition-ref":
            yield from misfits(named[node["schema_ref"]], one, path)
        elif kind in ("definitions", "default") or (kind == "nullable" and one is not None):
            yield from misfits(node["schema"], one, path)
        elif kind == "union":
            choices = (each[0] if isinstance(each, tuple) else each for each in node["choices"])
            reasons = [next(misfits(choice, one, path), "") for choice in choices]
            yield from reasons[:1] if all(reasons) else ()
        elif classes := (node["cls"],) if kind in ("model", "dataclass") else _CLASSES.get(kind):
            if not _is_instance(one, classes):
                names = type(one).__name__, classes[0].__name__
                yield "{} is of type {}, but the code expects {}".format(path, *names)
            else:
                for inner, item, step in _members(node, one, given if path == "input" else None):
                    yield from misfits(inner, item, path + step)

    return next(misfits(nodes[0], value, "input"), None)


def _is_instance(one: object, classes: tuple[type, ...]) -> bool:
    # A class that is defined in a function is a new one in each call.
    return isinstance(one, classes) or type(one).__qualname__ == classes[0].__qualname__


def _members(node: Node, one: Any, given: object) -> Iterable[tuple[Node, object, str]]:
    """The schema, value and path suffix of each member that is known to be validated."""
    kind, inner = node["type"], node.get("schema", {})
    if kind in ("list", "set", "frozenset") and "items_schema" in node:
        return ((node["items_schema"], item, f"[{at}]") for at, item in enumerate(one))
    if kind == "dict" and "values_schema" in node:
        return ((node["values_schema"], item, f".{key}") for key, item in one.items())
    if kind == "typed-dict":
        return _fields(node["fields"], one, given if isinstance(given, dict) else ())
    if node.get("post_init"):
        return ()
    if kind == "model" and inner["type"] == "model-fields":
        return _fields(inner["fields"], vars(one), one.model_fields_set)
    if kind == "dataclass" and inner["type"] == "dataclass-args":
        fields = {field["name"]: field for field in inner["fields"] if hasattr(one, field["name"])}
        return _fields(fields, {name: getattr(one, name) for name in fields}, ())
    return ()


def _fields(
    fields: Mapping[str, Node], values: Mapping[str, Any], given: Collection[str]
) -> Iterator[tuple[Node, object, str]]:
    for name, field in fields.items():
        has_default = field["schema"]["type"] == "default" or field.get("required") is False
        if name in values and (name in given or not has_default):
            yield field["schema"], values[name], f".{name}"


def unsteady_field(kind: Any, recorded: Collection[str]) -> str | None:
    """A field that a record lacks, and whose default would not be the same in each replay."""
    fields = getattr(kind, "model_fields", None)
    for name, field in (fields or {one.name: one for one in _dataclass_fields(kind)}).items():
        if name in recorded:
            continue
        if callable(field.default_factory):
            if not _is_steady(field.default_factory):
                return str(name)
        elif field.is_required() if fields else field.default is dataclasses.MISSING:
            return str(name)
    return None


def _dataclass_fields(kind: Any) -> tuple[dataclasses.Field[Any], ...]:
    return dataclasses.fields(kind) if dataclasses.is_dataclass(kind) else ()


def _is_steady(factory: Callable[[], Any]) -> bool:
    """Whether a default factory only makes a fresh collection or model, not an id or a time."""
    try:
        made = factory()
    except TypeError:
        return False  # It takes the other fields.
    is_record = hasattr(type(made), "model_fields") or dataclasses.is_dataclass(made)
    return (is_record or isinstance(made, dict | list | set | tuple)) and made == factory()
