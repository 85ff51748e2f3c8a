"""A closed model in a message, for a reader that takes it as a dictionary.

A program may merge such a dictionary into a record, so an unset `email` must not be a member: it
would erase the address. Another may read `payload["email"]`, so that must not raise.
"""

from typing import Any

from ..marks import MARK

SEPARATOR = ""
"""In the `unset` list of a mark, the keys after it are no members for such a reader.

Messages that SDKs before 0.5 have stored lack it. A replay gets all their fields as members.
"""


class Patch(dict[str, Any]):
    """Has the fields that its sender has set. An index gives the default of any other field."""

    defaults: dict[str, Any]

    def __missing__(self, key: str) -> Any:
        return self.defaults[key]


def as_patch(value: Any, mark: Any) -> Any:
    """A `Patch` if the mark of this dictionary asks for one, and otherwise the value itself."""
    unset = mark.get("unset", ())
    if SEPARATOR not in unset or type(value) is not dict:
        return value
    hidden = {key for key in unset[unset.index(SEPARATOR) + 1 :] if isinstance(key, str)}
    patch = Patch(value)
    patch.defaults = {key: patch.pop(key) for key in hidden & value.keys()}
    return patch


def with_patches(value: Any, marked: Any) -> Any:
    """`as_patch` throughout a value that an annotation such as `list[dict]` has made of JSON."""
    if type(value) is list and isinstance(marked, list) and len(value) == len(marked):
        return list(map(with_patches, value, marked))
    if type(value) is dict and isinstance(marked, dict):
        members = {key: with_patches(one, marked.get(key)) for key, one in value.items()}
        return as_patch(members, marked.get(MARK, {}))
    return value
