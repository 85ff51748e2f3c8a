"""Shared memory in which a worker tells its link what a blocked event loop cannot send."""

import mmap
import os
import tempfile

BEGIN_S_MAX = 1.5
"""A job that has not started within this time is handed back. Servers allow 2 s after a stop."""
NO_ATTEMPT = -1
UNKNOWN = -2
"""The loop is blocked by code that is no job attempt, such as a step or an application's task."""


class LoopState:
    """Two shared integers, each of which is the serial number of an attempt."""

    def __init__(self, fd: int | None = None) -> None:
        """The worker creates the memory without `fd`. The link process opens it with that `fd`."""
        self.fd = _new_file() if fd is None else fd
        self._cells = memoryview(mmap.mmap(self.fd, 16)).cast("q")
        if fd is None:
            self.begun = self.blocker = NO_ATTEMPT

    @property
    def begun(self) -> int:
        """The latest attempt that has begun. They begin in order."""
        return self._cells[0]

    @begun.setter
    def begun(self, serial: int) -> None:
        self._cells[0] = serial

    @property
    def blocker(self) -> int:
        """The attempt that blocks the loop."""
        return self._cells[1]

    @blocker.setter
    def blocker(self, serial: int) -> None:
        self._cells[1] = serial


def _new_file() -> int:
    if hasattr(os, "memfd_create"):  # It needs no writable folder.
        fd = os.memfd_create("baton-loop")
    else:
        with tempfile.TemporaryFile() as file:
            fd = os.dup(file.fileno())
    os.ftruncate(fd, 16)
    return fd
