"""A result with only the fields of its annotation. A subclass may hold a password's hash."""

import copy
import os
from collections import deque
from collections.abc import Mapping
from typing import Any

from ..errors import refuse, shown
from .records import fields_of, is_model, is_record

_VARIABLE = "BATON_PYTHON_RESULTS"


def results_like() -> str:
    """The release whose results a program needs, where the releases disagree. Usually empty."""
    release = os.environ.get(_VARIABLE, "").strip()
    if release not in ("", "0.2", "0.3"):
        refuse(f"{_VARIABLE} must be 0.2 or 0.3, got {shown(release)}")
    return release


def as_declared(value: Any, bases: Mapping[int, type]) -> Any:
    """A copy in which each record whose `id` is in `bases` is an instance of that class."""
    if is_record(value):
        other = _as_base(value, bases[id(value)]) if id(value) in bases else copy.copy(value)
        for name in fields_of(other):
            object.__setattr__(other, name, as_declared(getattr(value, name, None), bases))
        return other
    if isinstance(value, Mapping):
        other = copy.copy(value) if isinstance(value, dict) else {}
        for key, one in value.items():
            other[key] = as_declared(one, bases)
        return other
    if isinstance(value, list | tuple | set | frozenset | deque):
        make = getattr(value, "_make", type(value))
        return make([as_declared(one, bases) for one in value])
    return value


def _as_base(record: Any, base: Any) -> Any:
    """Runs no validator or `__post_init__`, which have had their effect."""
    other = object.__new__(base)
    if is_model(record):
        private = record.__pydantic_private__ or {}
        has_extra = base.model_config.get("extra") == "allow"
        extra = dict(record.model_extra or {}) if has_extra else None
        state = {
            "__pydantic_fields_set__": record.model_fields_set
            & {*base.model_fields, *(extra or ())},
            "__pydantic_extra__": extra,
            "__pydantic_private__": {
                name: private[name] for name in private.keys() & base.__private_attributes__
            }
            or None,
        }
        for name, one in state.items():
            object.__setattr__(other, name, one)
    return other
