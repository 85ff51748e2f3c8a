"""Resolves the middleware that users give to clients and workers."""

from collections.abc import Callable
from typing import Any, Literal, NamedTuple

from .errors import refuse, shown


class PendingJob(NamedTuple):
    """A job or run that is about to be submitted. Middleware may change its `options`."""

    kind: Literal["job", "run"]
    name: str
    """The name of the task or workflow."""
    input: Any
    """Middleware must not change the input."""
    options: dict[str, Any]


def read_code(option: str, given: object) -> Callable[..., Any] | None:
    """A function, or its dotted path. Raises `invalid_argument`."""
    if isinstance(given, str):
        from pkgutil import resolve_name

        try:
            given = resolve_name(given)
        except (ImportError, AttributeError, ValueError) as error:
            refuse(f"cannot import {given} for {option}: {error}")
    if given is not None and not callable(given):
        refuse(f"{option} must be a function or its dotted path, got {shown(given)}")
    return given


def read_around(given: object) -> list[Callable[..., Any]]:
    """One middleware or several, with the outermost first."""
    listed = given if isinstance(given, list | tuple) else [given or None]
    return [code for one in listed if (code := read_code("around", one))]
