"""A result that is a subclass of its annotation, and has more fields.

If it is kept, a password's hash may be stored. If it is narrowed to its annotation, a declined
payment arrives as a payment. So it is narrowed only for a program that asks for this.
"""

import copy
from collections import deque
from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import Any

from ..defaults import defaults_in_force
from ..untidy import is_strict, warn_once
from .difference import Changed
from .drafts import Codec
from .earlier import results_like
from .marking import Layout, Marking
from .records import fields_of, is_model, is_record, without_iterators

# A validator can make the subclass again each time, and has then asked for it.
_DEPTH_MAX = 8


def declared_result(
    layout_of: Callable[[type], Layout], codec: Codec, value: object, *, keeps_subclasses: bool
) -> object:
    """The result to store. Raises `Changed` if it may be neither kept nor narrowed."""
    refuses = defaults_in_force().refuses_wider_results
    keeps_subclasses = keeps_subclasses or not (refuses or results_like() in ("0.2", "0.4"))
    source, wider = _wider_records(layout_of, codec, value)
    for own, base in {(kind.__name__, base.__name__) for kind, base in wider.values()}:
        fact = f"{own} has fields that the annotation {base} lacks"
        if keeps_subclasses:
            warn_once(f"{fact}, and a result stores them; to hide them, return a {base}")
        elif refuses or is_strict():
            raise Changed("result", f"{fact}; annotate it, or return a {base}")
        else:
            warn_once(f"{fact}, so a result arrives as {base}; annotate {own} to keep it")
    if keeps_subclasses:
        return value
    # A base class may declare a field with a narrower type than its subclass does.
    for _ in range(_DEPTH_MAX):
        if not wider:
            return value
        value = _narrowed(source, {at: base for at, (_, base) in wider.items()})
        source, wider = _wider_records(layout_of, codec, value)
    return value


def _wider_records(
    layout_of: Callable[[type], Layout], codec: Codec, value: object
) -> tuple[object, dict[int, tuple[type, type]]]:
    """Also looks at what Pydantic makes of it, such as a model of a dictionary: that is sent."""
    for is_converted in (False, True):
        marking = Marking(layout_of, "types", finds_wider=True)
        # Validators can raise anything, and `best_draft` names what cannot be written.
        with suppress(Exception):
            value = without_iterators(codec.convert(value)) if is_converted else value
            marking.mark("result", value, codec.plain(value), codec)
        if wider := marking.wider_records():
            break
    return value, wider


def _narrowed(value: Any, bases: Mapping[int, type]) -> Any:
    """A copy in which each record whose `id` is in `bases` is an instance of that class."""
    if is_record(value):
        other = _as_base(value, bases[id(value)]) if id(value) in bases else copy.copy(value)
        for name in fields_of(other):
            object.__setattr__(other, name, _narrowed(getattr(value, name, None), bases))
        return other
    if isinstance(value, Mapping):
        other = copy.copy(value) if isinstance(value, dict) else {}
        for key, one in value.items():
            other[key] = _narrowed(one, bases)
        return other
    if isinstance(value, list | tuple | set | frozenset | deque):
        make = getattr(value, "_make", type(value))
        return make([_narrowed(one, bases) for one in value])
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
