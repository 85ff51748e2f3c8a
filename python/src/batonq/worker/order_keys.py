"""The server orders jobs by their inputs as they are sent, before a validator changes them."""

import re
from typing import Any

from ..errors import refuse
from ..tasks import Task


def check_order_keys(task: Task[..., Any], text: bytes, validated: object) -> None:
    """Refuses an input if the validator changes the key by which the server has ordered the job."""
    for limit in task._settings.get("limits", ()):
        if not limit.get("ordered"):
            continue
        for path in re.findall(r"\binput(?:\.\w+)*", limit.get("key", "")):
            sent, read = _key_at(task.signature.unvalidated(text), path), _key_at(validated, path)
            if sent and read and sent != read:
                refuse(
                    f'task "{task.name}" is ordered by {path}, which its validator changes, '
                    "so jobs that spell a key differently run in any order; "
                    "enqueue the changed value"
                )


def _key_at(value: object, path: str) -> list[str] | None:
    for name in path.split(".")[1:]:
        value = value.get(name) if isinstance(value, dict) else getattr(value, name, None)
    parts = value if isinstance(value, list) else [value]
    return [*map(str, parts)] if all(type(one) in (str, int) for one in parts) else None
