"""Sets with a fixed order, for a run's input. A plain set's order differs between processes."""

from collections.abc import Callable, Iterable, Iterator
from typing import Any

_OPERATORS = [f"__{side}{name}__" for side in ("", "r") for name in ("and", "or", "sub", "xor")]
_METHODS = ["copy", "difference", "intersection", "symmetric_difference", "union"]


def _in_order(items: Iterable[Any]) -> Iterator[Any]:
    return iter(sorted(items, key=lambda one: (0, one) if type(one) is int else (1, repr(one))))


def _deriving_its_like[C: type](kind: C) -> C:
    """Makes copies and set operations return `kind`, where Python would return a plain set."""

    def keeping_order(method: Callable[..., Any]) -> Callable[..., Any]:
        def derive(*sets: Any) -> Any:
            made = method(*sets)
            return made if made is NotImplemented else kind(made)

        return derive

    for name in (*_OPERATORS, *_METHODS):
        setattr(kind, name, keeping_order(getattr(kind, name)))
    return kind


@_deriving_its_like
class OrderedSet(set[Any]):
    """Iterates and pops in sorted order."""

    def __iter__(self) -> Iterator[Any]:
        return _in_order(super().__iter__())

    def __repr__(self) -> str:
        return f"{{{repr(list(self))[1:-1]}}}" if self else "set()"

    def pop(self) -> Any:
        for first in self:
            self.remove(first)
            return first
        return super().pop()


@_deriving_its_like
class OrderedFrozenSet(frozenset[Any]):
    """Iterates in sorted order."""

    def __iter__(self) -> Iterator[Any]:
        return _in_order(super().__iter__())

    def __repr__(self) -> str:
        return f"frozenset({{{repr(list(self))[1:-1]}}})" if self else "frozenset()"
