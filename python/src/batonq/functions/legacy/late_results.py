"""Attempts of undoable steps whose results have no record: timed out, cut off, or not JSON."""

import asyncio
from typing import Any

#: How long a compensation waits for a step in doubt. Most HTTP clients give up sooner.
RECOVERY_MS = 30_000
#: Without its entry, a step stays in doubt.
_KEYS_MAX = 1_000


class LateResults:
    """By idempotency key. An attempt gives a tuple with its result, or an empty one."""

    def __init__(self) -> None:
        self._attempts: dict[str, set[asyncio.Task[tuple[Any, ...]]]] = {}

    def add(self, key: str, attempt: asyncio.Task[tuple[Any, ...]]) -> None:
        """Keeps an attempt, which may still run."""
        if len(self._attempts) >= _KEYS_MAX:
            del self._attempts[next(iter(self._attempts))]
        self._attempts.setdefault(key, set()).add(attempt)

    def forget(self, key: str) -> None:
        """Its step is undone."""
        self._attempts.pop(key, None)

    def may_have(self, key: str) -> bool:
        """Whether an attempt has a result, or still runs."""
        attempts = self._attempts.get(key, ())
        return any(not one.done() or (not one.cancelled() and one.result()) for one in attempts)

    async def result_of(self, key: str) -> tuple[Any, ...]:
        """Waits for attempts that still run, so that no effect follows its compensation."""
        if key not in self._attempts:
            return ()
        done, _ = await asyncio.wait(self._attempts[key], timeout=RECOVERY_MS / 1000)
        return next((one.result() for one in done if not one.cancelled() and one.result()), ())
