"""Detects a result that is a subclass of its annotation, and has more fields.

Keeping the extra fields could store a password hash. Narrowing to the annotated class could turn a
declined payment into a payment. So the result is kept with a warning, or refused, but never
narrowed.
"""

from collections.abc import Callable
from contextlib import suppress

from ..warn_once import warn_once
from .difference import Changed
from .drafts import Codec
from .marking import Layout, Marking
from .records import without_iterators


def check_subclasses(
    layout_of: Callable[[type], Layout], codec: Codec, value: object, *, keeps_subclasses: bool
) -> None:
    """Raises `Changed` for such a subclass in a result, unless `keeps_subclasses`."""
    for kind, base in _wider_classes(layout_of, codec, value):
        fact = f"{kind.__name__} has fields that the annotation {base.__name__} lacks"
        if not keeps_subclasses:
            raise Changed("result", f"{fact}; annotate it, or return a {base.__name__}")
        warn_once(f"{fact}, and a result stores them; to hide them, return a {base.__name__}")


def _wider_classes(
    layout_of: Callable[[type], Layout], codec: Codec, value: object
) -> set[tuple[type, type]]:
    """Returns (subclass, base) pairs. Also checks the value after Pydantic has converted it."""
    for is_converted in (False, True):
        marking = Marking(layout_of, "types", finds_wider=True)
        # Validators can raise anything, and `best_draft` names what cannot be written.
        with suppress(Exception):
            value = without_iterators(codec.convert(value)) if is_converted else value
            marking.mark("result", value, codec.plain(value), codec)
        if wider := marking.wider_records():
            return set(wider.values())
    return set()
