"""The worker's side of `--watch`."""

import json
import os
import signal
import socket
import sys
import traceback
from collections.abc import Callable, Iterator
from concurrent.futures import Future
from contextlib import contextmanager, suppress
from threading import Event, Lock, Thread

from .sources import imported_files

VARIABLE = "BATONQ_WATCHER"
"""The descriptor of a socket to the watching process."""

_IMPORTS_POLL_SECONDS = 0.2

_watcher: socket.socket | None = None
_telling = Lock()
_retired = Event()


def is_watched() -> bool:
    return VARIABLE in os.environ


@contextmanager
def reporting() -> Iterator[None]:
    """Wraps the worker and its imports, and reports a failure's files to the watcher, if any."""
    global _watcher
    if is_watched():
        _watcher = socket.socket(fileno=int(os.environ.pop(VARIABLE)))
        _watcher.set_inheritable(False)
        _watcher.settimeout(None)
        Thread(target=_end_with, args=[_watcher], name="baton-watched", daemon=True).start()
    try:
        yield
    except Exception as error:
        # A module that has failed is not among the imported ones.
        files = [frame.filename for frame in traceback.extract_tb(error.__traceback__)]
        _tell(False, *files, (isinstance(error, SyntaxError) and error.filename) or "")
        raise


def report_start(started: Future[None], drain: Callable[[], None]) -> None:
    def on_start(_: object) -> None:
        # The watcher's SIGTERM came during the start, and the application's handler caught it.
        if _retired.is_set():
            return drain()
        count = len(sys.modules)
        _tell(True)
        Thread(target=_report_imports, args=[count], name="baton-imports", daemon=True).start()

    if _watcher:
        started.add_done_callback(on_start)


def _report_imports(count: int) -> None:
    """Reports the imported files again whenever a job imports another module."""
    while not _retired.wait(_IMPORTS_POLL_SECONDS):
        if count != len(sys.modules):
            count = len(sys.modules)
            _tell(False)


def _tell(is_ready: bool, *files: str) -> None:
    if _watcher:
        with _telling, suppress(OSError):
            _watcher.sendall(f"{json.dumps([is_ready, [*files, *imported_files()]])}\n".encode())


def _end_with(watcher: socket.socket) -> None:
    is_signalled = False
    with suppress(OSError):
        is_signalled = bool(watcher.recv(1))
    _retired.set()
    if not is_signalled:  # The watcher has died without sending SIGTERM.
        os.kill(os.getpid(), signal.SIGTERM)
