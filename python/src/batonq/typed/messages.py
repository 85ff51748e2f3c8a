"""Payloads of signals, messages and replies. Their sender does not know the reader's annotation."""

import sys
from functools import lru_cache
from typing import Any, Literal, TypeAliasType, get_args, get_origin

from ..errors import BatonError, refuse
from ..marks import MARK, read_marked
from .marking import Level, choices
from .records import is_record, key_of, name_of, reads_unknown_members
from .shape import Shape, shape_of

_MAPPINGS = {"dict", "typed-dict"}
_OWN_JSON = {"str", "int", "float", "bool", "list", "literal", "any", *_MAPPINGS}
_RECORDS = {"model", "dataclass"}
_TEXT = {"type": "str"}


def with_classes(payload: Any, level: Level = "patch") -> Any:
    """Replaces each model and dataclass in the payload by JSON that names its class."""
    if is_record(payload):
        try:
            marked = read_marked(shape_of(type(payload)).encode("payload", payload, level))
        except BatonError as error:
            refuse(error.message)
        if isinstance(marked, dict) and _may_be_mistaken(payload, marked):
            marked[MARK] = {**marked.get(MARK, {}), "like": name_of(type(payload))}
        return marked
    if type(payload) is dict:
        return {key: with_classes(one, level) for key, one in payload.items()}
    if type(payload) in (list, tuple):
        return [with_classes(one, level) for one in payload]
    return payload


@lru_cache(maxsize=1_000)
def nested(typed_dict: Any) -> Any:
    """Wraps a TypedDict, whose bytes Pydantic would otherwise read as UTF-8 instead of Base64."""
    make: Any = TypeAliasType
    return make("Payload", typed_dict)


def require_unambiguous(subject: str, shape: Shape) -> None:
    """Refuses an annotation such as `str | bytes`: outside of a record, JSON cannot tell."""
    nodes = shape.nodes()
    named, places = {node["ref"]: node for node in nodes if "ref" in node}, [nodes[:1]]
    for place in places:
        found = [one for node in place for one in choices(node, named)]
        options = [one for at, one in enumerate(found) if one not in found[:at]]
        kinds = {one["type"] for one in options}
        unclear = kinds - {*_OWN_JSON, *_RECORDS} or (
            kinds & _MAPPINGS if kinds & _RECORDS else set()
        )
        if len(options) > 1 and unclear:
            refuse(
                f"{subject} cannot tell {min(unclear)} from the other types of its union; "
                "send the value as a field of a dataclass or model"
            )
        keys = [one.get("keys_schema", _TEXT) for one in options if one["type"] in _MAPPINGS]
        if len({one["type"] for key in keys for one in choices(key, named)} - {"any"}) > 1:
            refuse(f"{subject} cannot tell the types of its keys apart; give them one type")
        places += [inner for inner in _inner_places(options) if inner not in places]


def _inner_places(options: list[Any]) -> list[list[Any]]:
    """For each item or member of the JSON, the types that any of the options gives it."""
    values = [one["values_schema"] for one in options if "values_schema" in one]
    places: dict[str | int, list[Any]] = {}
    for one in options:
        items = one.get("items_schema", [])
        for at, item in enumerate(items if isinstance(items, list) else [items]):
            places.setdefault(at, []).append(item)
        for name, field in one["fields"].items() if one["type"] == "typed-dict" else ():
            places.setdefault(name, [*values]).append(field["schema"])
    return [values, *places.values()]


def _may_be_mistaken(record: Any, marked: dict[str, Any]) -> bool:
    """Whether a record needs a `like` mark that names its class.

    A reader without marks would trip over one in a closed model. So such a model gets the mark only
    if another model could accept the same fields.
    """
    if not reads_unknown_members(record):
        return True
    kind = type(record)
    if any(getattr(base, "model_fields", None) for base in kind.__bases__):
        return True
    from pydantic import BaseModel

    sent = {name: one for name, one in kind.model_fields.items() if key_of(record, name) in marked}
    models = BaseModel.__subclasses__()
    for one in models:
        models += one.__subclasses__()
        # Skip libraries: they have thousands of models, which a receiver is unlikely to declare.
        file = getattr(sys.modules.get(one.__module__), "__file__", None) or ""
        is_near = "-packages" not in file or _package_of(one) == _package_of(kind)
        if is_near and one is not kind and _is_twin(sent, one.model_fields):
            return True
    return False


def _package_of(kind: type) -> str:
    return kind.__module__.partition(".")[0]


def _is_twin(own: dict[str, Any], other: dict[str, Any]) -> bool:
    """Whether a model with the fields `other` accepts all of `own`, and requires no more."""
    return own.keys() <= other.keys() and all(
        not _are_other_tags(own[name].annotation, field.annotation)
        if name in own
        else not field.is_required()
        for name, field in other.items()
    )


def _are_other_tags(one: Any, other: Any) -> bool:
    is_tag = get_origin(one) is get_origin(other) is Literal
    return is_tag and not any(tag in get_args(other) for tag in get_args(one))
