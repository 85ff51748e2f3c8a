"""Programs as users run them, seen from outside."""

import os
import re
import signal
import socket
import subprocess
import sys
import time
from contextlib import suppress
from http.client import HTTPConnection
from pathlib import Path


class Program(subprocess.Popen):
    def __init__(self, words, folder):
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
        command = [sys.executable, *words]
        environment = {**os.environ, "PYTHONUNBUFFERED": "1"}
        super().__init__(
            command, cwd=folder, env=environment, text=True, start_new_session=True, **pipes
        )

    def expect(self, pattern):
        """Reads up to the next line that matches."""
        for line in self.stdout:
            print(line, end="")
            if match := re.search(pattern, line):
                return match
        raise AssertionError(f"ended with {self.wait()} before printing {pattern}")

    def finish(self):
        """The output ends only when all processes that it has started have ended."""
        output = self.stdout.read()
        assert self.wait() == 0, output
        return output

    def close(self):
        if self.poll() is None:
            os.killpg(self.pid, signal.SIGKILL)
        print(self.communicate(timeout=100)[0])


def processes(folder, text):
    """The ids of those that run in this folder, with this in their command."""
    found = []
    for process in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):
            is_here = (process / "cwd").readlink() == folder
            if is_here and text.encode() in (process / "cmdline").read_bytes():
                found.append(int(process.name))
    return found


def the_server(folder):
    """A `baton embed` that has found another one ends by itself."""
    return until(lambda: len(found := processes(folder, "\0embed\0")) == 1 and found[0])


def until(probe):
    while not (value := probe()):
        time.sleep(0.05)
    return value


def is_listening(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", int(port))) == 0


def http(port, path, method="GET", body=None, **headers):
    connection = HTTPConnection("127.0.0.1", int(port))
    headers = {name.replace("_", "-"): value for name, value in headers.items()}
    connection.request(method, path, body, {"connection": "close", **headers})
    return connection.getresponse()
