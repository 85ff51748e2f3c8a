"""Private attributes of models are not sent: they often hold a connection or a credential."""

from collections import deque
from collections.abc import Callable, Iterator, Mapping
from typing import Any

from ..warn_once import warn_once
from .difference import difference
from .records import fields_of, is_record

_ABSENT = object()


def warn_of_private_attributes(value: object, read_back: Callable[[], object]) -> None:
    """Warns of each private attribute that no default, validator or `model_post_init` restores."""
    sent = list(_holders(value, ()))
    read = dict(_holders(read_back(), ())) if sent else {}
    for path, model in sent:
        others = getattr(read.get(path), "__pydantic_private__", {})
        for name, one in model.__pydantic_private__.items():
            if difference(one, others.get(name, _ABSENT), ""):
                warn_once(
                    f"{type(model).__name__}.{name} is private, so its value is not sent, and it "
                    "arrives with its default; make it a field"
                )


def _holders(value: Any, path: tuple[object, ...]) -> Iterator[tuple[tuple[object, ...], Any]]:
    if is_record(value):
        if getattr(value, "__pydantic_private__", None):
            yield path, value
        value = fields_of(value)
    if isinstance(value, Mapping | list | tuple | set | frozenset | deque):
        for key, one in value.items() if isinstance(value, Mapping) else enumerate(value):
            if type(one) not in (str, int, float):
                yield from _holders(one, (*path, key))
