"""Observes the signals that a web server handles, and leaves the exit to it."""

import os
import signal
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

from ..operating_system import IS_POSIX

_observers: list[Callable[[], None]] = []
_signalled_pids: set[int] = set()


class _Handler:
    def __init__(self, earlier: Callable[[int, Any], Any]) -> None:
        self._earlier = earlier

    def __call__(self, number: int, frame: Any) -> None:
        _signalled_pids.add(os.getpid())
        try:
            for observer in list(_observers):
                observer()
        finally:
            self._earlier(number, frame)


def has_begun() -> bool:
    return os.getpid() in _signalled_pids


def watch_signals() -> None:
    """Wraps the current SIGTERM and SIGINT handlers. Python allows that only in the main thread."""
    is_main = threading.current_thread() is threading.main_thread()
    # Without a SIGTERM handler, the application has no graceful shutdown, and Ctrl-C may only
    # interrupt a notebook cell.
    if not is_main or not IS_POSIX or not callable(signal.getsignal(signal.SIGTERM)):
        return
    for number in (signal.SIGTERM, signal.SIGINT):
        earlier = signal.getsignal(number)
        if isinstance(earlier, _Handler) or earlier is signal.default_int_handler:
            continue
        if callable(earlier):
            signal.signal(number, _Handler(earlier))
            # These libraries keep SIGTERM from interrupting system calls. `signal` has reset that.
            owner = str(getattr(earlier, "__module__", "")).partition(".")[0]
            if number == signal.SIGTERM and owner in ("asyncio", "gunicorn", "uvloop"):
                signal.siginterrupt(number, False)


@contextmanager
def observing(observer: Callable[[], None]) -> Iterator[None]:
    """Calls `observer` on shutdown signals. It runs in the handler, so must not block or log."""
    pid = os.getpid()

    def unless_forked() -> None:
        if pid == os.getpid():
            observer()

    watch_signals()
    _observers.append(unless_forked)
    try:
        yield
    finally:
        _observers.remove(unless_forked)
