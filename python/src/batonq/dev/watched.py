"""The worker's side of `--watch`."""

import json
import os
import signal
import socket
import traceback
from collections.abc import Iterator
from concurrent.futures import Future
from contextlib import contextmanager, suppress
from threading import Thread

from .sources import imported_files

VARIABLE = "BATONQ_WATCHER"
"""The descriptor of a socket to the watching process."""

_watcher: socket.socket | None = None


def is_watched() -> bool:
    return VARIABLE in os.environ


@contextmanager
def reporting() -> Iterator[None]:
    """Around the worker and its imports. Without a watcher, it does nothing."""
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


def report_start(started: Future[None]) -> None:
    started.add_done_callback(lambda _: _tell(True))


def _tell(is_ready: bool, *files: str) -> None:
    if _watcher:
        with suppress(OSError):
            _watcher.sendall(f"{json.dumps([is_ready, [*files, *imported_files()]])}\n".encode())


def _end_with(watcher: socket.socket) -> None:
    with suppress(OSError):
        if watcher.recv(1):  # It already drains, and a second signal would stop its jobs.
            return
    os.kill(os.getpid(), signal.SIGTERM)
