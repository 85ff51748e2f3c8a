"""Finds the JSON with the fewest marks from which a reader gets the value unchanged."""

from collections.abc import Callable, Iterator
from contextlib import suppress
from itertools import product
from operator import is_
from typing import Any, NamedTuple, Protocol

from ..errors import BatonError
from ..functions.ordered_sets import OrderedFrozenSet, OrderedSet
from ..json_text import tagged_json, to_json
from ..marks import MARK
from ..warn_once import warn_once
from .difference import Leeway, difference, rounded_integer
from .marking import Layout, Level, Marking
from .records import without_iterators
from .zones import LOST_ZONE


class Codec(Layout, Protocol):
    def dump(self, name: str, value: object) -> bytes: ...
    def read_back(self, name: str, text: bytes) -> Any: ...
    def convert(self, value: object) -> Any: ...


class Lossy(BatonError):
    """A reader could take the JSON of a value, but would get another type, zone or value.

    Unlike `Changed`, it fails the job whose result it is, whoever reads that result.
    """

    def __init__(self, problem: str) -> None:
        super().__init__("invalid_argument", problem)


class _Draft(NamedTuple):
    name: str
    text: bytes
    marking: Marking
    leeway: Leeway
    wanted: object
    read: object

    def change(self, **leeway: Any) -> str | None:
        return difference(self.wanted, self.read, self.name, self.leeway._replace(**leeway))

    def send(self) -> bytes:
        check_typed(self.name, self.marking)
        if zones := self.leeway.lost_zones:
            raise Lossy(f"{zones[0]} {LOST_ZONE}")
        for field in self.marking.now_set:
            warn_once(f"{field} is unset, and arrives as set")
        return self.text


def best_draft(
    layout_of: Callable[[type], Layout], codec: Codec, name: str, value: object, level: Level
) -> tuple[bytes | None, str | None]:
    """Returns (JSON, None), or (None, what would change) if no form works. Raises `Lossy`."""
    drafts, change = [], None
    for draft in _drafts(layout_of, codec, name, value, level):
        if (change := draft.change()) is None:
            if place := rounded_integer(value, draft.read, name):
                raise Lossy(f"{place} is an integer that a float would round; annotate it as int")
            return draft.send(), None
        drafts.append(draft)
    for keeps_types, draft in product((True, False), drafts):
        if not draft.change(keeps_values=False, keeps_scalar_types=keeps_types):
            if _keeps_changing(codec, name, draft.read):
                break
            raise Lossy(f"{draft.change()}")
    return None, change


def check_typed(name: str, marking: Marking) -> None:
    """Raises `Lossy` if the walk has found a value that needs an annotation, and has none."""
    if place := next(filter(None, marking.untyped.values()), None):
        advice = "annotate its type to keep it"
        if name == "checkpoint":
            advice = "save only dicts with str keys, lists, strings, numbers, booleans and None"
        raise Lossy(f"{place} arrives as plain JSON; {advice}")


def write_json(name: str, value: object) -> bytes:
    return (tagged_json if name == "input" else to_json)(name, value)


def _drafts(
    layout_of: Callable[[type], Layout], codec: Codec, name: str, value: object, first: Level
) -> Iterator[_Draft]:
    """Yields the JSON forms of a value that can be read back, with the fewest marks first."""
    is_public, is_omitting = first == "public", first.startswith("omit")
    # Hide `exclude` fields in a result, because anyone can read the result of a job.
    keeps_excluded = name != "result" or is_omitting
    levels: list[Level] = [first, "set", "types"] if is_omitting else [first, "types"]
    for source, wanted in _sources(codec, value):
        for level in levels if codec.nodes() else levels[:1]:
            try:
                marking = Marking(layout_of, level, is_public=is_public)
                marked = marking.mark(name, source, codec.plain(source), codec)
                if is_public and isinstance(marked, dict) and "value" in marked.get(MARK, ()):
                    continue
                text = write_json(name, marked)
                read = without_iterators(codec.read_back(name, text))
            except Exception:
                continue
            leeway = marking.leeway._replace(keeps_excluded=keeps_excluded)
            yield _Draft(name, text, marking, leeway, wanted, read)


def _sources(codec: Codec, value: object) -> Iterator[tuple[object, object]]:
    """Yields (what to write, what must arrive). They differ if a validator must run only once."""
    try:
        # A set that is given for a `list[str]` would become a list in this process's hash order.
        ordered = _with_sets_as(value, {set: OrderedSet, frozenset: OrderedFrozenSet})
        wanted, again = (without_iterators(codec.convert(ordered)) for _ in range(2))
        if ordered is not value:
            wanted = _with_sets_as(wanted, {OrderedSet: set, OrderedFrozenSet: frozenset})
            again = _with_sets_as(again, {OrderedSet: set, OrderedFrozenSet: frozenset})
    except Exception:
        wanted = again = value
    # If a default factory generates an id, converting would give each repeat a different input.
    if difference(wanted, again, ""):
        yield value, value
    yield wanted, wanted
    if difference(value, wanted, ""):
        yield value, wanted


def _with_sets_as(value: Any, kinds: dict[type, type]) -> Any:
    """Changes the classes of the sets outside of records. Returns `value` itself if it has none."""
    if type(value) not in (dict, list, tuple):
        return kinds[type(value)](value) if type(value) in kinds else value
    given = value.values() if type(value) is dict else value
    members = [_with_sets_as(one, kinds) for one in given]
    if all(map(is_, given, members, strict=True)):
        return value
    return dict(zip(value, members, strict=True)) if type(value) is dict else type(value)(members)


def _keeps_changing(codec: Codec, name: str, read: object) -> bool:
    """Whether each validation changes the value again, as doubling does and rounding does not."""
    with suppress(Exception):
        text = codec.dump(name, read)
        one, other = (codec.dump(name, codec.read_back(name, text)) for _ in range(2))
        return text != one == other
    return True
