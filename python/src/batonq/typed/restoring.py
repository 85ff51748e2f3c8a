"""Reads the marks in JSON. They choose only among the classes that an annotation allows."""

import sys
from collections import deque
from collections.abc import Callable, Iterable, Mapping
from typing import Any, Protocol

from ..json_text import to_json
from ..marks import MARK
from ..warn_once import warn_once
from .patches import as_patch
from .records import fields_of, is_model, is_record, key_of, name_of

SCALAR_NAMES = {
    *("bool", "int", "float", "str", "bytes", "complex", "tuple", "set", "frozenset", "dict"),
    *("decimal:Decimal", "fractions:Fraction", "uuid:UUID", "collections:deque"),
    *(f"datetime:{name}" for name in ("date", "datetime", "time", "timedelta")),
    *(f"{module}:PosixPath" for module in ("pathlib", "pathlib._local")),
    *("ipaddress:IPv4Address", "ipaddress:IPv6Address"),
}


class Reader(Protocol):
    def nodes(self) -> list[dict[str, Any]]: ...
    def convert(self, value: object) -> Any: ...
    def load(self, name: str, text: bytes) -> Any: ...


class Restoring:
    """Applies marks. Raises `LookupError`, `TypeError` or `ValueError` if they do not fit."""

    def __init__(self, reader_of: Callable[[type], Reader], reader: Reader, *, hints: bool) -> None:
        self.has_types = False
        self._reader_of = reader_of
        self._reader = reader
        self._follows_hints = hints
        self._classes: list[type] = []

    def restore(self, marked: Any) -> Any:
        """The JSON without marks, in which each marked value is an instance of its class."""
        if isinstance(marked, list):
            return [self.restore(one) for one in marked]
        if not isinstance(marked, dict):
            return marked
        mark = _mark_of(marked)
        if "lost" in mark:
            raise ValueError(mark["lost"])
        if self._follows_hints and (like := self._class_of(mark.get("like", ""))):
            # Load it by the sender's class, exactly as the sender has checked it.
            rest = {name: one for name, one in mark.items() if name != "like"}
            own = {key: one for key, one in {**marked, MARK: rest}.items() if key != MARK or rest}
            self.has_types = True
            return self._reader_of(like).load("payload", to_json("payload", own))
        root = [_unmarked(marked, self.restore)]
        types = [(path, self._known(*names)) for path, *names in mark.get("types", ())]
        for path, kind in types:
            holder, key = root, 0
            for step in path:
                holder, key = holder[key], step
            holder[key], self.has_types = self._reader_of(kind).convert(holder[key]), True
        unset_fields(root[0], marked)
        return root[0]

    def _known(self, name: str, base: str = "") -> type:
        if kind := self._class_of(name):
            return kind
        problem = f"the class {name} is unknown here; import its module"
        if (kind := self._class_of(base)) is None:
            raise LookupError(problem)
        warn_once(f"{problem}, or it is read as {kind.__name__}")
        return kind

    def _class_of(self, name: str) -> type | None:
        """Finds an allowed class by its name, even if the class has moved to another module.

        If a class was defined more than once, the last definition wins.
        """
        module, _, own = name.rpartition(":")
        if name in SCALAR_NAMES:
            __import__(module := module.partition(".")[0] or "builtins")
            return getattr(sys.modules[module], own)  # type: ignore[no-any-return]
        if not name:
            return None
        self._classes = self._classes or allowed_classes(self._reader_of, self._reader.nodes())
        found = [one for one in self._classes if name_of(one) == name]
        found = found or [one for one in self._classes if one.__qualname__ == own]
        return found[-1] if len({name_of(one) for one in found}) == 1 else None


def allowed_classes(reader_of: Callable[[type], Reader], nodes: list[dict[str, Any]]) -> list[type]:
    """Returns an annotation's classes, their subclasses, and the classes in their fields."""
    classes = list(_classes_in(nodes))
    for kind in classes:
        subclasses: list[type] = kind.__subclasses__() if _is_record_class(kind) else []
        for sub in subclasses:
            more = [sub, *_classes_in(reader_of(sub).nodes())] if sub not in classes else []
            classes += [one for one in dict.fromkeys(more) if one not in classes]
    return classes


def without_marks(marked: Any) -> Any:
    """Returns plain JSON, for a reader that has no annotation."""
    if isinstance(marked, list):
        return [without_marks(one) for one in marked]
    if not isinstance(marked, dict):
        return marked
    return as_patch(_unmarked(marked, without_marks), _mark_of(marked))


def unset_fields(value: Any, marked: Any) -> None:
    """Takes the fields that their sender has not set out of each `model_fields_set`."""
    if isinstance(marked, dict):
        marked = _mark_of(marked).get("value", marked)
    pairs: Iterable[tuple[Any, Any]] = ()
    if getattr(type(value), "__pydantic_root_model__", False):
        pairs = [(value.root, marked)]
    elif is_record(value) and isinstance(marked, dict):
        if is_model(value):
            value.model_fields_set.difference_update(_mark_of(marked).get("unset", ()))
        pairs = ((one, marked.get(key_of(value, name))) for name, one in fields_of(value).items())
    elif isinstance(value, Mapping) and isinstance(marked, dict):
        keys = zip(value, (key for key in marked if key != MARK), strict=False)
        pairs = ((value[own], marked.get(own, marked[key])) for own, key in keys)
    elif isinstance(value, list | tuple | deque) and isinstance(marked, list):
        pairs = zip(value, marked, strict=False)
    for one, other in pairs:
        if isinstance(other, dict | list):
            unset_fields(one, other)


def _mark_of(marked: dict[str, Any]) -> dict[str, Any]:
    mark = marked.get(MARK)
    return mark if isinstance(mark, dict) else {}


def _unmarked(marked: dict[str, Any], read: Callable[[Any], Any]) -> Any:
    mark = _mark_of(marked)
    if "value" in mark:
        return read(mark["value"])
    return {key: read(one) for key, one in marked.items() if key != MARK or not mark}


def _is_record_class(kind: type) -> bool:
    return hasattr(kind, "model_fields") or hasattr(kind, "__dataclass_fields__")


def _classes_in(nodes: list[dict[str, Any]]) -> Iterable[type]:
    named = (node.get("cls") or node.get("function") for node in nodes)
    members = (one for node in nodes for one in node.get("expected", ()))
    return dict.fromkeys(one for one in (*named, *map(type, members)) if isinstance(one, type))
