"""The input of a run. It is validated once, and what that has made of it is recorded.

The record is JSON in which `{"$class": "module:name", "of": ...}` stands for any other value.
Models are rebuilt from their fields, so no validator or default factory runs again.
"""

import dataclasses
import json
import sys
from collections.abc import Awaitable, Callable, Iterator
from functools import reduce
from typing import Any

from ..errors import BatonError
from ..job_error import job_error
from ..json_text import to_json
from ..shape import shape_of
from ..signature import Signature
from ..worker.outcome import failed
from .core.history import INPUT, History
from .core.step import Request, Spec
from .program import Steps
from .scope import CLEANUP

#: Gives the value that `Signature.split` takes.
Reader = Callable[[Steps], Awaitable[Any]]

_TAG = "$class"
_SCALARS = (type(None), bool, int, float, str)


def fix_input(history: History, signature: Signature, text: bytes) -> Reader:
    """Raises `Ended` before any record, so that a retry validates again."""
    frozen = b""
    # A repair that has given the run another input discards that record.
    if INPUT not in history.steps and (INPUT in history.resets or not history.rules):
        try:
            frozen = freeze(signature, signature.with_defaults(signature.value_of(text)))
        except BatonError as error:
            raise failed(job_error("invalid_input", error.message)) from None
        given = _sorted(to_json("input", signature.unvalidated(text)))
        is_plain = _TAG.encode() not in frozen and _sorted(frozen) == given
        frozen = b"" if is_plain and INPUT not in history.resets else frozen

    async def read(steps: Steps) -> Any:
        if not frozen and INPUT not in history.steps:
            return signature.unvalidated(text)
        value = await steps.start_step(INPUT, Spec("step", Request(frozen)), CLEANUP)
        try:
            return thaw(signature, value)
        except Exception as error:
            steps.replay.reject(f"The code no longer accepts the input of the run: {error}")
            raise

    return read


def freeze(signature: Signature, value: object) -> bytes:
    """Raises `invalid_input` with the name of a member that would not come back as it is."""

    def frozen(one: Any, path: str) -> Any:
        kind = type(one)
        if kind in _SCALARS:
            return one
        if kind is list:
            return [frozen(item, f"{path}[{at}]") for at, item in enumerate(one)]
        if kind is dict and all(type(key) is str and key != _TAG for key in one):
            return {key: frozen(item, f"{path}.{key}") for key, item in one.items()}
        made = {_TAG: f"{kind.__module__}:{kind.__qualname__}"}
        try:
            made.update(content(one, path))
            is_kept = thaw(signature, json.loads(to_json(path, made))) == one
        except Exception as error:
            if isinstance(error, BatonError) and error.code == "invalid_input":
                raise
            is_kept = False
        if not is_kept:
            raise BatonError(
                "invalid_input",
                f"The input of a run is recorded, but {path} is a {kind.__name__} that JSON cannot "
                "keep. Make that value inside the function.",
            )
        return made

    def content(one: Any, path: str) -> dict[str, Any]:
        kind = type(one)
        if hasattr(kind, "model_fields"):
            return {"of": frozen(dict(one), path), "given": sorted(one.model_fields_set)}
        if dataclasses.is_dataclass(kind):
            fields = {field.name: getattr(one, field.name) for field in dataclasses.fields(kind)}
            return {"of": frozen(fields, path)}
        if kind is dict:
            return {"of": frozen([list(pair) for pair in one.items()], path)}
        if kind in (set, frozenset) or isinstance(one, tuple):
            return {"of": frozen(list(one), path)}
        return {"of": json.loads(shape_of(kind).dump("result", one))}

    return to_json("input", frozen(value, "input"))


def thaw(signature: Signature, value: Any) -> Any:
    """The reverse of `freeze`, from its JSON value."""
    if isinstance(value, list):
        return [thaw(signature, item) for item in value]
    if not isinstance(value, dict):
        return value
    if _TAG not in value:
        return {key: thaw(signature, item) for key, item in value.items()}
    kind, content = _class_of(signature, value[_TAG]), value["of"]
    if hasattr(kind, "model_fields"):
        return kind.model_construct(_fields_set=set(value["given"]), **thaw(signature, content))
    if dataclasses.is_dataclass(kind):
        made = object.__new__(kind)  # type: ignore[arg-type]
        for name, item in content.items():
            object.__setattr__(made, name, thaw(signature, item))
        return made
    if kind in _COLLECTIONS:
        return _COLLECTIONS[kind](thaw(signature, content))
    if issubclass(kind, tuple):
        return kind(*thaw(signature, content))
    return shape_of(kind).load("result", to_json("input", content))


def _class_of(signature: Signature, path: str) -> Any:
    """Among the modules that are loaded, or else by its name among the annotated classes."""
    module, _, name = path.partition(":")
    kind = reduce(
        lambda at, part: getattr(at, part, None), name.split("."), sys.modules.get(module)
    )
    if isinstance(kind, type):
        return kind
    for node in signature.schema_nodes:
        kind = node.get("cls") or node.get("function")
        if isinstance(kind, type) and kind.__qualname__.split(".")[-1] == name.split(".")[-1]:
            return kind
    raise LookupError(f"it has a {name}; keep that name in {module}, if only as an alias")


def _sorted(text: bytes) -> str:
    return json.dumps(json.loads(text), sort_keys=True)


def _in_order(items: Iterator[Any]) -> Iterator[Any]:
    """The order of a plain set differs between processes."""
    return iter(sorted(items, key=lambda one: (0, one) if type(one) is int else (1, repr(one))))


class _Set(set[Any]):
    def __iter__(self) -> Iterator[Any]:
        return _in_order(super().__iter__())


class _FrozenSet(frozenset[Any]):
    def __iter__(self) -> Iterator[Any]:
        return _in_order(super().__iter__())


_COLLECTIONS: dict[type, Any] = {dict: dict, tuple: tuple, set: _Set, frozenset: _FrozenSet}
