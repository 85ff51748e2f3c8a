"""JSON has a time's offset, but not its zone. A reader that adds a day could miss by an hour."""

from collections import deque
from collections.abc import Mapping, Set
from datetime import datetime
from typing import Any

from ..errors import refuse
from .records import fields_of, is_record

LOST_ZONE = "arrives with a fixed offset; send UTC and the name of its time zone"


def has_zone(value: object) -> bool:
    """Whether its offset depends on the date, so that adding a day can change it."""
    zone = value.tzinfo if isinstance(value, datetime) else None
    return zone is not None and zone.utcoffset(None) is None


def check_zones(path: str, value: Any) -> None:
    """Refuses datetimes with a zone, where the sender has no annotation to read the value back."""
    if has_zone(value):
        refuse(f"{path} {LOST_ZONE}")
    if is_record(value):
        value = fields_of(value)
    if isinstance(value, Mapping):
        for key, one in value.items():
            check_zones(f"a key of {path}", key)
            check_zones(f"{path}.{key}", one)
    elif isinstance(value, list | tuple | deque | Set):
        for index, one in enumerate(value):
            check_zones(f"{path}[{index}]", one)
