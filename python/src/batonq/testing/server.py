"""A server for tests, as a child process."""

import json
import select
import subprocess
from contextlib import suppress
from typing import Any

from ..duration import Duration
from ..errors import milliseconds
from ..server_command import baton_command

_ANSWER_SECONDS_MAX = 180
_STOP_SECONDS_MAX = 60


class TemporaryServer:
    """Starts `baton test-server`: a server with its own PostgreSQL, on free ports.

    Nothing is left after `stop()`, or when this process ends in any way.
    """

    def __init__(self) -> None:
        # In its own session, so that Ctrl-C does not keep it from cleaning up.
        self._process = subprocess.Popen(
            [*baton_command(), "test-server"],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            bufsize=0,
            start_new_session=True,
        )
        try:
            ready = self._answer()
        except BaseException:
            self.stop()
            raise
        self.url: str = ready["url"]
        self.address: str = ready["address"]
        self.has_skipped_time: bool = False

    def skip_time(self, duration: Duration) -> None:
        """Moves the clock of all namespaces forward."""
        self._tell(str(milliseconds("duration", duration)))
        self.has_skipped_time = True
        self._answer()

    def stop(self) -> None:
        """Stops the server, and removes its data."""
        if self._process.returncode is not None:
            return
        # Closing the pipe is not enough while a forked process holds it.
        self._tell("stop")
        with self._process as process:
            try:
                process.wait(_STOP_SECONDS_MAX)
            finally:
                process.kill()

    def _tell(self, line: str) -> None:
        assert self._process.stdin is not None
        with suppress(BrokenPipeError):  # If the server has ended, `_answer` raises.
            self._process.stdin.write(f"{line}\n".encode())

    def _answer(self) -> Any:
        output = self._process.stdout
        assert output is not None
        while select.select([output], [], [], _ANSWER_SECONDS_MAX)[0]:
            line = output.readline()
            if not line:
                raise RuntimeError("The test server has ended. See standard error for the reason.")
            if line.startswith(b"{"):  # A launcher such as npm prints lines of its own.
                return json.loads(line)
        raise RuntimeError(f"The test server has not answered for {_ANSWER_SECONDS_MAX} s.")
