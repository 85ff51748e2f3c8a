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
"""Then it counts as deadlocked. No timeout would end the jobs of its durable functions."""


class Parent:
    def __init__(self, pid: int, loop: LoopState, lease_s: Callable[[], float]) -> None:
        self.loop = loop
        self.children: list[int] = []
        """The process groups of its isolated tasks."""
        self._pid = pid
        self._lease_s = lease_s
        self._asked_at = math.inf
        self._looked_at = 0.0
        self._is_suspended = False

    def is_gone(self) -> bool:
        """The pipe does not tell if a fork of the worker still has it open."""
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
        """For the end of an error message."""
        if (seconds := now() - self._asked_at) < 1:
            return ""
        return f"; a handler has blocked the worker for {seconds:.0f} s, and needs isolate=True"

    def cannot_run(self) -> bool:
        """Whether it is suspended or deadlocked."""
        blocked_s = now() - self._asked_at
        if now() >= self._looked_at + _LOOK_INTERVAL_S:
            self._is_suspended = is_suspended(self._pid, blocked_s > _LOOK_INTERVAL_S)
            self._looked_at = now()
        return self._is_suspended or blocked_s > _BLOCKED_LEASES_MAX * self._lease_s()

    def clean_up(self) -> None:
        """Kills what it has left behind."""
        self.note_answer()
        while self.children:
            with suppress(OSError):
                os.killpg(self.children.pop(), signal.SIGKILL)
