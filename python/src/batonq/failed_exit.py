"""Ends the process of a command that has failed."""

import os
import sys
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress

# Time for the handlers of `atexit`. Sentry's handler sends its events for up to 2 s.
_EXIT_SECONDS_MAX = 3


@contextmanager
def exiting_on_failure() -> Iterator[None]:
    """After an error, the process exits even if a module has started a thread that never ends.

    Python would wait for that thread, and a supervisor restarts only a process that has ended.
    """
    try:
        yield
    except BaseException as error:
        code = error.code if isinstance(error, SystemExit) else 1
        if code:
            status = code if isinstance(code, int) else 1
            threading.Thread(target=_exit, args=[status], name="baton-exit", daemon=True).start()
        raise


def _exit(status: int) -> None:
    # This returns when the interpreter begins its shutdown, so never if a caller handles the error.
    threading.main_thread().join()
    time.sleep(_EXIT_SECONDS_MAX)
    for stream in (sys.stdout, sys.stderr):
        with suppress(OSError, ValueError):
            stream.flush()
    os._exit(status)
