"""`Patch`: how a closed model in a message arrives at a reader that expects a dictionary.

A program may merge the dictionary into a record, so an unset `email` must not be among its keys, or
it would erase the address. Another program may read `payload["email"]`, which must not raise.
"""

from typing import Any

from ..marks import MARK

SEPARATOR = ""
"""In a mark's `unset` list, the keys after this separator are hidden from a dictionary reader.

Messages that SDKs before 0.5 have stored lack it. A replay gets all their fields as members.
"""


class Patch(dict[str, Any]):
    """Has only the fields that the sender has set. `patch[key]` gives any other's default."""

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
        return list(map(with_patches, value, marked, strict=True))
    if type(value) is dict and isinstance(marked, dict):
        members = {key: with_patches(one, marked.get(key)) for key, one in value.items()}
        return as_patch(members, marked.get(MARK, {}))
    return value
