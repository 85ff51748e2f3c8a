"""What kind of process calls `embed_baton`, and when it ends."""

import atexit
import sys
import threading
import traceback
from collections.abc import Callable
from concurrent.futures import thread as executors
from types import FrameType
from typing import Any

has_own_worker = False
"""True if a command such as `batonq worker` runs the worker, so `embed_baton` starts none."""
inherited: dict[str, Any] | None = None
"""In the process of an isolated task: the `Place` of its worker's server."""


def caller(module: str, function: str) -> FrameType | None:
    """The frame of that function, if it is on this thread's stack."""
    for frame, _ in traceback.walk_stack(sys._getframe()):
        if (frame.f_globals.get("__name__"), frame.f_code.co_name) == (module, function):
            return frame
    return None


def is_gunicorn_master() -> bool:
    """Detects Gunicorn's master, which must run no jobs: it forks, and reaps all its children."""
    return caller("gunicorn.arbiter", "setup") is not None


def after_gunicorn_boot(callback: Callable[[], object]) -> None:
    """In a newly forked Gunicorn worker, calls `callback` once its user and signals are set up."""
    if frame := caller("gunicorn.arbiter", "spawn_worker"):
        config = frame.f_locals["self"].cfg
        earlier = config.post_worker_init
        config.set("post_worker_init", lambda worker: (earlier(worker), callback()))


def at_exit(callback: Callable[[], None]) -> None:
    """Calls `callback` at exit, possibly twice. `atexit` alone runs after executors shut down."""

    def unless_threads_go_on() -> None:
        ending = {threading.main_thread(), *executors._threads_queues}
        if all(one.daemon or one in ending for one in threading.enumerate()):
            callback()

    atexit.register(callback)
    if threading.main_thread().is_alive():
        getattr(threading, "_register_atexit", atexit.register)(unless_threads_go_on)
