"""Runs the relay of `baton_worker` in its own process: handlers may fork, which gRPC forbids."""

import logging
import os
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from threading import Event, Thread

import django

from ..outbox import Relay
from .outbox import relay_store
from .settings import worker_options

_CHECK_SECONDS = 1
_STOP_SECONDS_MAX = 30


@contextmanager
def relay_process(address: str | None = None) -> Iterator[None]:
    """Keeps a relay process running until the end of the block, and restarts it if it ends."""
    stopping = Event()
    supervisor = Thread(
        target=_supervise, args=(stopping, address), name="baton-relay", daemon=True
    )
    supervisor.start()
    try:
        yield
    finally:
        stopping.set()
        supervisor.join()


def _supervise(stopping: Event, address: str | None) -> None:
    while not stopping.is_set():
        try:
            _run_child(stopping, address)
        except OSError as error:
            logging.getLogger("batonq.outbox").error("restarting the outbox relay: %s", error)
            stopping.wait(_CHECK_SECONDS)


def _run_child(stopping: Event, address: str | None) -> None:
    command = [sys.executable, "-m", __name__, str(os.getpid())]
    environment = {**os.environ, "PYTHONPATH": os.pathsep.join(sys.path)}
    if address:
        environment["BATON_ADDRESS"] = address
    # In its own session, so that it outlasts Ctrl-C and relays what the last jobs enqueue.
    with subprocess.Popen(command, env=environment, start_new_session=True) as child:
        while not stopping.wait(_CHECK_SECONDS):
            if child.poll() is not None:
                raise ChildProcessError(f"it has ended with code {child.returncode}")
        child.terminate()
        with suppress(subprocess.TimeoutExpired):
            child.wait(_STOP_SECONDS_MAX)
        child.kill()


def _serve(parent_pid: int) -> None:
    django.setup()
    # By default, the setting `LOGGING` disables the loggers that were imported before it.
    logging.getLogger("batonq.outbox").disabled = False
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    with Relay(relay_store(), **worker_options()):
        while os.getppid() == parent_pid:
            time.sleep(_CHECK_SECONDS)


if __name__ == "__main__":
    _serve(int(sys.argv[1]))
