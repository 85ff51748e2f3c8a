"""Watches the worker's process. Its jobs must not stay leased while it cannot run them."""

import os
import signal
from contextlib import suppress

from ..pipe import now

_LOOK_INTERVAL_S = 0.5


class Parent:
    def __init__(self, pid: int) -> None:
        self.children: list[int] = []
        """The process groups of its isolated tasks."""
        self._pid = pid
        self._looked_at = 0.0
        self._is_suspended = False

    def is_gone(self) -> bool:
        """The pipe does not tell if a fork of the worker still has it open."""
        return os.getppid() != self._pid

    def is_suspended(self) -> bool:
        if now() >= self._looked_at + _LOOK_INTERVAL_S:
            self._looked_at, self._is_suspended = now(), False
            with suppress(OSError), open(f"/proc/{self._pid}/stat", "rb") as file:
                self._is_suspended = file.read().rpartition(b") ")[2].startswith(b"T")
        return self._is_suspended

    def kill_children(self) -> None:
        while self.children:
            with suppress(OSError):
                os.killpg(self.children.pop(), signal.SIGKILL)
