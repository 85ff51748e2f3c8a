"""The option `fatal`: errors that are treated like `Fatal`, since the call had no effect."""

import inspect
from collections.abc import Callable, Sequence
from typing import Any, NoReturn

from .errors import refuse, shown

FatalErrors = type[BaseException] | Sequence[type[BaseException]] | Callable[[Any], bool]
"""Classes of exceptions, or a predicate."""


def read_fatal(given: Any) -> list[Any]:
    """The classes, or the predicate. Raises `invalid_argument`."""
    if callable(given) and not isinstance(given, type):
        if any(map(inspect.iscoroutinefunction, (given, type(given).__call__))):
            _refuse(given)
        return [given]
    classes = given if isinstance(given, list | tuple) else [] if given is None else [given]
    if not all(isinstance(one, type) and issubclass(one, BaseException) for one in classes):
        _refuse(given)
    return list(classes)


def is_fatal(error: BaseException, declared: Sequence[Any]) -> bool:
    """Whether `fatal` declares the error. A predicate matches only if it returns exactly True."""
    for one in declared:
        try:
            if isinstance(error, one) if isinstance(one, type) else one(error) is True:
                return True
        except Exception:
            continue
    # A `TaskGroup` wraps what its tasks raise. One undeclared member may have had an effect.
    members = members_of(error)
    return bool(members) and all(is_fatal(member, declared) for member in members)


def members_of(error: BaseException) -> Sequence[BaseException]:
    """Returns an `ExceptionGroup`'s members."""
    return error.exceptions if isinstance(error, ExceptionGroup) else ()


def _refuse(given: object) -> NoReturn:
    expected = "exception classes, or a synchronous function of the error"
    refuse(f"fatal must be {expected}, got {shown(given)}")
