"""The JSON that earlier releases wrote for the same call, such as `null` for an unset field."""

import os
from collections.abc import Callable
from contextlib import suppress
from typing import Any

from ..errors import BatonError, refuse, shown
from ..marks import MARK

_VARIABLE = "BATON_PYTHON_RESULTS"


def results_like() -> str:
    """The release whose results a program needs, where the releases disagree. Usually empty."""
    release = os.environ.get(_VARIABLE, "").strip()
    if release not in ("", "0.2", "0.3", "0.4"):
        refuse(f"{_VARIABLE} must be 0.2, 0.3 or 0.4, got {shown(release)}")
    return release


class _Object(dict[str, Any]):
    earlier: Any


class _List(list[Any]):
    earlier: Any


def with_earlier(value: Any, earlier: Callable[[], Any]) -> Any:
    """An equal JSON value for which `earlier_of` gives that form."""
    if isinstance(value, dict | list):
        with suppress(BatonError):
            made = _Object(value) if isinstance(value, dict) else _List(value)
            made.earlier = earlier()
            return made
    return value


def earlier_of(value: Any) -> Any:
    return value.earlier if isinstance(value, _Object | _List) else value


def names_types(marked: Any) -> bool:
    """Then its plain JSON stands for another value, such as an approval in place of a decline."""
    if isinstance(marked, dict):
        return "types" in marked.get(MARK, ()) or any(map(names_types, marked.values()))
    return isinstance(marked, list) and any(map(names_types, marked))
