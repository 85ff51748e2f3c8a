"""Watches the worker's process. Its jobs must not stay leased while it cannot run them."""

import math
import os
import signal
from collections.abc import Callable
from contextlib import suppress

from ..loop_state import LoopState
from ..operating_system import is_suspended
from ..pipe import now

_LOOK_INTERVAL_S = 0.5
_BLOCKED_LEASES_MAX = 100
"""A worker that is blocked for this many leases counts as deadlocked, and loses its lease.

Without this limit, the jobs of its durable functions would never end, as no timeout ends them.
"""


class Parent:
    def __init__(self, pid: int, loop: LoopState, lease_s: Callable[[], float]) -> None:
        self.loop = loop
        self.children: list[int] = []
        """The process groups of the worker's isolated tasks."""
        self._pid = pid
        self._lease_s = lease_s
        self._asked_at = math.inf
        self._looked_at = 0.0
        self._is_suspended = False

    def is_gone(self) -> bool:
        """Whether the worker's process has ended. Its pipe stays open as long as a fork has it."""
        return os.getppid() != self._pid

    @property
    def has_answered(self) -> bool:
        return self._asked_at == math.inf

    def note_question(self) -> None:
        self._asked_at = min(self._asked_at, now())

    def note_answer(self) -> None:
        self._asked_at = math.inf

    @property
    def blocked_ms(self) -> int:
        return int(max(0, now() - self._asked_at) * 1_000)

    def blockage(self) -> str:
        """A hint to append to an error message if the worker is blocked, otherwise empty."""
        if (seconds := now() - self._asked_at) < 1:
            return ""
        return f"; a handler has blocked the worker for {seconds:.0f} s, and needs isolate=True"

    def cannot_run(self) -> bool:
        """Whether the worker's process is suspended or deadlocked."""
        blocked_s = now() - self._asked_at
        if now() >= self._looked_at + _LOOK_INTERVAL_S:
            self._is_suspended = is_suspended(self._pid, blocked_s > _LOOK_INTERVAL_S)
            self._looked_at = now()
        return self._is_suspended or blocked_s > _BLOCKED_LEASES_MAX * self._lease_s()

    def clean_up(self) -> None:
        """Kills the processes of isolated tasks that a dead worker has left behind."""
        self.note_answer()
        while self.children:
            with suppress(OSError):
                os.killpg(self.children.pop(), signal.SIGKILL)
