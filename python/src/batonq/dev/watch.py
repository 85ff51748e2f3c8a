"""Runs this command again as a worker, and replaces that worker whenever its code changes.

The watcher and each worker share a socket pair. watched.py is the worker's side.

- The worker sends lines of JSON, `[is_ready, files]`. `files` are the source files that it has
  imported, or failed to import, and the watcher polls them for changes. `is_ready` is true once,
  when the worker has started.
- The watcher sends one byte before it stops a worker with SIGTERM. If the socket closes without
  that byte, the watcher has died, and the worker sends itself SIGTERM. The byte prevents a second
  signal, which would stop the worker's running jobs.
"""

import json
import os
import signal
import socket
import subprocess
import sys
import time
from collections.abc import Callable
from contextlib import suppress

from ..operating_system import require_posix
from ..worker.signals import handling
from .sources import Sources
from .watched import VARIABLE

_POLL_SECONDS = 0.1
# The pause after a scan of the files is this multiple of the scan's duration. So in a large
# project, polling takes at most a fifth of a core.
_PAUSE_PER_SCAN = 4
# A terminal and a launcher such as `uv run` can both pass on one Ctrl-C. Signals within this time
# count as one, or a single Ctrl-C would stop the running jobs.
_SAME_SIGNAL_SECONDS = 0.5


def say(text: str) -> None:
    with suppress(OSError):  # The terminal may be closed.
        print(text, file=sys.stderr, flush=True)


class Watcher:
    def __init__(self, welcome: str = "The worker is ready, and reloads changed code.") -> None:
        require_posix("a worker")
        self._ready_text = welcome
        self._sources = Sources()
        self._current: _WorkerProcess | None = None
        self._draining: list[_WorkerProcess] = []
        self._signalled_at = 0.0

    def run(self, goes_on: Callable[[], bool] = lambda: True) -> None:
        """Runs workers until a signal arrives or `goes_on` returns false.

        It then waits for the running jobs. A second signal stops them.
        """
        with handling(self._on_signal, signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
            self._start()
            while not self._signalled_at and goes_on():
                began_at = time.monotonic()
                self._poll()
                time.sleep(max(_POLL_SECONDS, _PAUSE_PER_SCAN * (time.monotonic() - began_at)))
            self._retire()
            for one in self._draining:
                one.process.wait()

    def _poll(self) -> None:
        self._draining = [one for one in self._draining if not one.has_ended()]
        if self._current:
            self._follow(self._current)
        if changed := self._sources.changed():
            self._retire()
            say(f"Reloading: {os.path.relpath(changed[0])} has changed.")
            self._start()

    def _follow(self, worker: "_WorkerProcess") -> None:
        code = worker.process.poll()
        for is_ready, files in worker.reports():
            self._sources.add(files)
            if is_ready:
                worker.was_ready = True
                say(self._ready_text)
                self._ready_text = "Reloaded."
        if code is None:
            return
        self._retire()
        if code and worker.was_ready:
            say(f"The worker has ended with code {code}. Restarting it.")
            self._start()
        else:
            say("The worker is not running. Jobs wait until you save a file.")

    def _start(self) -> None:
        self._sources.remove_doubtful_bytecode()
        self._current = _WorkerProcess()

    def _retire(self) -> None:
        if self._current:
            self._current.drain()
            self._draining.append(self._current)
        self._current = None

    def _on_signal(self, _number: int) -> None:
        self._signalled_at = self._signalled_at or time.monotonic()
        if time.monotonic() - self._signalled_at > _SAME_SIGNAL_SECONDS:
            for one in self._draining:
                one.process.terminate()


class _WorkerProcess:
    was_ready = False

    def __init__(self) -> None:
        self._socket, other = socket.socketpair()
        self._socket.setblocking(False)
        self._unread = b""
        with other:
            self.process = subprocess.Popen(
                [sys.executable, *sys.orig_argv[1:]],
                env={**os.environ, VARIABLE: str(other.fileno())},
                pass_fds=[other.fileno()],
                # A terminal sends Ctrl-C to its whole process group. A replaced worker that is
                # still finishing its jobs would take that as its second signal, and stop them.
                start_new_session=True,
            )

    def reports(self) -> list[tuple[bool, list[str]]]:
        with suppress(OSError):
            while data := self._socket.recv(65_536):
                self._unread += data
        *lines, self._unread = self._unread.split(b"\n")
        return [json.loads(line) for line in lines]

    def drain(self) -> None:
        with suppress(OSError), self._socket:
            self.reports()
            self._socket.send(b"\n")
        self.process.terminate()

    def has_ended(self) -> bool:
        return self.process.poll() is not None
