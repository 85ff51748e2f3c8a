"""`batonq dev`: a server, and a watched worker."""

import json
import os
import socket
import subprocess
import sys
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from typing import Any

from ..server_command import baton_command
from .watch import Watcher, say

# Node's IPC channel. The server reports its ports on it, and stops when the channel closes.
_CHANNEL = "NODE_CHANNEL_FD"


def run_dev(flags: Mapping[str, object], *, has_worker: bool) -> None:
    """`flags` are those of `baton server`."""
    say("Starting the server.")
    with _server(flags) as (process, ports):
        url, address = f"http://127.0.0.1:{ports['httpPort']}", f"127.0.0.1:{ports['grpcPort']}"
        os.environ.update(BATON_URL=url, BATON_ADDRESS=address)
        welcome = f"Baton is ready. Dashboard: {url}/ui/"
        if (ports["httpPort"], ports["grpcPort"]) != (8080, 9000):
            welcome += f"\nFor your programs: export BATON_URL={url} BATON_ADDRESS={address}"
        if has_worker:
            Watcher(welcome).run(lambda: process.poll() is None)
        else:
            say(f"{welcome}\nNo worker runs. Name a module, or write one with: batonq init")
            process.wait()
        if process.poll() is not None:
            sys.exit(f"batonq: the server has ended with code {process.returncode}")


@contextmanager
def _server(flags: Mapping[str, object]) -> "Iterator[tuple[subprocess.Popen[bytes], Any]]":
    own, other = socket.socketpair()
    words = [f"--{name}={value}" for name, value in flags.items() if value is not None]
    with other:
        process = subprocess.Popen(
            [*baton_command(), "server", *words],
            env={"BATON_LOG_LEVEL": "warn", **os.environ, _CHANNEL: str(other.fileno())},
            pass_fds=[other.fileno()],
            # Ctrl-C must not reach the server, which still has to record the worker's outcomes.
            start_new_session=True,
        )
    try:
        with own, own.makefile() as lines:
            yield process, json.loads(lines.readline() or sys.exit(process.wait() or 1))
    finally:
        process.wait()
