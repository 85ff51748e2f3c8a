"""Installs signal handlers that are not inherited when a job's handler forks.

`multiprocessing` ends its processes with SIGTERM, and would wait for ever for one that caught it.
With asyncio's `add_signal_handler`, that signal would even reach the worker.
"""

import os
import signal
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

from ..operating_system import IS_POSIX

_earlier: dict[int, Any] = {}
_forking = threading.local()


@contextmanager
def handling(handle: Callable[[int], None], *numbers: int) -> Iterator[None]:
    """Does nothing outside the main thread."""
    is_main = threading.current_thread() is threading.main_thread()
    for number in numbers if is_main else ():
        _earlier[number] = signal.signal(number, lambda number, _: handle(number))
    try:
        yield
    finally:
        if is_main:
            _restore()


def _restore() -> None:
    while _earlier:
        signal.signal(*_earlier.popitem())


def _block() -> None:
    # Block the signals during a fork: Python discards those that a child catches before it runs.
    _forking.mask = signal.pthread_sigmask(signal.SIG_BLOCK, list(_earlier))


def _unblock() -> None:
    signal.pthread_sigmask(signal.SIG_SETMASK, _forking.mask)


if IS_POSIX:
    os.register_at_fork(after_in_child=_restore)
    os.register_at_fork(before=_block, after_in_parent=_unblock, after_in_child=_unblock)
