"""Gives a set the same JSON in every process.

A set's own order depends on the hash seed of the process. Idempotency keys and the server compare
JSON, so a retry in another process would count as another call.
"""

import json
from collections import deque
from typing import Any

from .leaves import members_of


def sort_key(plain: Any) -> tuple[int, Any]:
    """Orders JSON values: numbers, then strings, then all others by their text."""
    if isinstance(plain, int | float):
        return 0, plain
    return (1, plain) if isinstance(plain, str) else (2, json.dumps(plain))


def with_sorted_sets(value: Any, plain: Any) -> Any:
    """Sorts the lists in `plain`, Pydantic's JSON of `value`, that stand for sets.

    Call it last: afterwards, the items of such a list cannot be paired with the set's members.
    """
    if not isinstance(plain, dict | list):
        return plain
    if getattr(type(value), "__pydantic_root_model__", False):
        return with_sorted_sets(value.root, plain)
    if isinstance(plain, dict):
        for key, one in members_of(value, plain):
            with_sorted_sets(one, plain.get(key))
    elif isinstance(value, list | tuple | deque | set | frozenset) and len(value) == len(plain):
        for one, item in zip(value, plain, strict=True):
            with_sorted_sets(one, item)
        if isinstance(value, set | frozenset):
            plain.sort(key=sort_key)
    return plain
