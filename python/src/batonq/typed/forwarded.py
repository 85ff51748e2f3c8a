"""Handles data that looks like a mark: written by a user, or a mark that other code forwarded.

The two cannot be told apart, so such a mark is never applied. But silently ignoring it could turn a
forwarded decline into an approval.
"""

from collections.abc import Callable
from typing import Any

from ..errors import BatonError
from ..json_text import to_json
from ..marks import DATA_START, MARK_START, NAME, read_marked
from ..warn_once import warn_once
from .difference import Leeway, difference
from .restoring import without_marks

# The beginnings of Pydantic's errors for an unknown field, in models and in dataclasses.
_UNKNOWN_MEMBER = ("Extra inputs", "Unexpected keyword")


class _Everything:
    def __contains__(self, _: object) -> bool:
        return True


def load_forwarded(
    name: str, text: bytes, load: Callable[[bytes], Any], *, is_composed: bool
) -> Any:
    """Raises `invalid_input` or `invalid_result` if a mark would have given another class."""
    as_marked = text.replace(DATA_START, MARK_START)
    try:
        obeyed, bare = load(as_marked), load(to_json(name, without_marks(read_marked(as_marked))))
    except BatonError:
        return load(text)
    problem = f"{name} has a member {NAME} that is not from Python's SDK, and so counts as data"
    classes = Leeway((), _Everything(), (), [], keeps_values=False)
    if is_composed and (change := difference(obeyed, bare, name, classes)):
        advice = "remove it, and give each class a Literal field"
        raise BatonError(f"invalid_{name}", f"{problem}: {change}; {advice}")
    if is_composed and DATA_START + b'"unset"' in text:
        warn_once(f"{problem}: the fields that it names arrive as set")
    try:
        return load(text)
    except BatonError as error:
        issues = error.details.get("issues", ())
        is_forbidden = any(
            one["path"][-1:] == [NAME] and one["message"].startswith(_UNKNOWN_MEMBER)
            for one in issues
        )
        if not is_forbidden or _has_wrapped_value(read_marked(text)):
            raise
    warn_once(f"{problem}: its annotation forbids unknown members, so it is dropped")
    return bare


def _has_wrapped_value(data: Any) -> bool:
    if isinstance(data, dict):
        own = data.get(NAME)
        return (isinstance(own, dict) and "value" in own) or _has_wrapped_value([*data.values()])
    return isinstance(data, list) and any(map(_has_wrapped_value, data))
