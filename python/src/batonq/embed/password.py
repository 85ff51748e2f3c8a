"""Gives the embedded server the current database password whenever it asks."""

import json
import socket
from collections.abc import Callable
from contextlib import suppress
from threading import Thread

from ..warn_once import warn_once

_QUESTION = b"\x05"


def answering(hold: socket.socket, password: Callable[[], str] | None) -> Callable[[int], bytes]:
    """Returns a `hold.recv` that answers the server's password requests, and filters them out."""

    def receive(size: int) -> bytes:
        while _QUESTION in (data := hold.recv(size)) and password:
            try:
                # In a thread: a password function that hangs must not block the restart of a
                # crashed server.
                Thread(target=_answer, args=[hold, password], daemon=True).start()
            except RuntimeError:  # Python is exiting, while the worker drains.
                _answer(hold, password)
            if rest := data.replace(_QUESTION, b""):
                return rest
        return data

    return receive


def _answer(hold: socket.socket, password: Callable[[], object]) -> None:
    try:
        answer = password()
        if not isinstance(answer, str):
            raise TypeError(f"it must return a str, got {type(answer).__name__}")
    except Exception as error:
        warn_once(f"database_password failed: {error}")
        answer = None
    with suppress(OSError):
        hold.sendall(json.dumps(answer).encode() + b"\n")
