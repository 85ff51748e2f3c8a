"""Starts or finds this host's embedded server, and restarts it. See docs/protocol.md."""

import hashlib
import json
import logging
import os
import socket
import subprocess
import time
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from threading import Event, Thread, Timer
from typing import Any

from ..client.http.transport import backoff_seconds
from ..client.outbox_proof import PROOFS, OutboxProof
from ..errors import BatonError
from ..server_command import baton_command
from .password import answering

# Starting is retried, because a server that is just stopping closes the connection unanswered.
_START_TRIES = 5
# A server that ran for this long is restarted without backoff.
_STABLE_SECONDS = 10
# Above the server's own limit for its shutdown.
_RELEASE_SECONDS_MAX = 75
# How long a new server process may take to report where the server is.
_LAUNCH_SECONDS_MAX = 60
# Longer than the server itself waits for another server's migration.
_START_MINUTES_MAX = 15

_logger = logging.getLogger("batonq.embed")


class Hold:
    """A connection that keeps the embedded server up. Raises `BatonError` if the start fails."""

    def __init__(self, request: dict[str, Any], password: Callable[[], str] | None = None) -> None:
        self._password = password
        self._request = request
        self._variable = _variable_of(request)
        self._inherited = json.loads(os.environ.pop(self._variable, "null"))
        self._spawn = partial(
            subprocess.Popen,
            [*baton_command(), "embed"],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            cwd=os.getcwd(),
            # NODE_OPTIONS are meant for other programs. More arenas of glibc only cost memory.
            env={"MALLOC_ARENA_MAX": "1", **os.environ, "NODE_OPTIONS": ""},
            # Ctrl-C must not reach the server, which still has to record the worker's outcomes.
            start_new_session=True,
        )
        self._released = Event()
        self._socket: socket.socket | None = None
        try:
            self.ready: dict[str, str] = self._attach()
        except BaseException:
            self.forget()
            raise
        self._supervisor = Thread(target=self._supervise, name="baton-server", daemon=True)
        self._supervisor.start()

    def share(self) -> None:
        """Exports the server's location, so that child processes find it without starting Node."""
        os.environ[self._variable] = json.dumps(self._located)

    def release(self) -> None:
        """Returns when the server has ended, or at once if others hold it."""
        self._released.set()
        self._leave_if_released()
        self._supervisor.join(_RELEASE_SECONDS_MAX)

    def forget(self) -> None:
        """Closes this process's copy of the connection, and tells the server nothing."""
        if self._socket:
            self._socket.close()

    def _leave_if_released(self) -> None:
        if self._socket and self._released.is_set():
            with suppress(OSError):
                self._socket.send(b"\n")

    def _supervise(self) -> None:
        failures, said = 0, ""
        while self._socket:
            since = time.monotonic()
            _read_answer(answering(self._socket, self._password))
            self.forget()
            failures = failures + 1 if time.monotonic() - since < _STABLE_SECONDS else 0
            if self._released.wait(backoff_seconds(failures)):
                return
            if not said:
                _logger.warning("the embedded server has ended; restarting it")
            try:
                self._attach()
                said = ""
            except Exception as error:
                self.forget()
                if not self._released.is_set() and said != str(error):
                    _logger.error("the embedded server did not start; retrying: %s", error)
                said = str(error)

    def _attach(self) -> Any:
        for _ in range(_START_TRIES):
            inherited, self._inherited = self._inherited, None
            if not self._released.is_set() and (located := inherited or self._launch()):
                self._located = located
                self._request["directory"] = located["directory"]
                self._socket = socket.socket(socket.AF_UNIX)
                self._socket.settimeout(_START_MINUTES_MAX * 60)
                if self._socket.connect_ex(located["hold"]) == 0:
                    self._leave_if_released()
                    if ready := _read_answer(answering(self._socket, self._password)):
                        self._socket.settimeout(None)
                        if proof := ready.get("outboxProof"):
                            PROOFS[f"unix:{ready['httpSocket']}"] = OutboxProof(proof)
                        return ready
                self.forget()
        problem = "the embedded server ended during its start; see standard error for the reason"
        raise BatonError("connection_failed", problem)

    def _launch(self) -> Any:
        request = json.dumps(self._request, default=os.fspath).encode()
        process: Any = self._spawn()
        Thread(target=process.wait, name="baton-reaper", daemon=True).start()
        with suppress(BrokenPipeError), process.stdin:
            process.stdin.write(request)
        timer = Timer(_LAUNCH_SECONDS_MAX, process.kill)
        timer.start()
        try:
            return _read_answer(process.stdout.readline)
        finally:
            timer.cancel()
            process.stdout.close()


def _variable_of(request: dict[str, Any]) -> str:
    """Names the variable for `share`. The name has a hash of all settings that select a server."""
    settings = sorted(one for one in os.environ.items() if one[0].startswith(("BATON_", "PG")))
    identity = json.dumps([request, settings, os.getcwd()], default=os.fspath)
    return f"BATONQ_SERVER_{hashlib.sha256(identity.encode()).hexdigest()[:12]}"


def _read_answer(read: Callable[[int], bytes]) -> Any:
    """Reads a JSON line from the server, and raises its error. None if the stream ends first."""
    line = b""
    try:
        while not line.endswith(b"\n") and (data := read(65_536)):
            line += data
    except TimeoutError:
        raise BatonError(
            "connection_failed",
            f"the embedded server did not start within {_START_MINUTES_MAX} minutes; "
            "run baton doctor, and baton migrate for a long migration",
        ) from None
    except OSError:
        return None
    answer = json.loads(line) if line.endswith(b"\n") else None
    if answer and "error" in answer:
        raise BatonError(answer["error"]["code"], answer["error"]["message"])
    return answer
