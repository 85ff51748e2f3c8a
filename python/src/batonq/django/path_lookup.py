"""Finds the tasks of Django that were enqueued from modules which the worker has not imported."""

import logging
from collections.abc import Callable, Iterable
from contextlib import suppress
from threading import Event
from typing import Any

from django.db import Error, connections

from ..client import default_client
from ..client.http.driver import block
from ..discovery import file_that_defines
from ..errors import BatonError
from ..tasks import Task
from ..warn_once import warn_once
from . import outbox
from .backend import task_at
from .settings import outbox_database

_INTERVAL_S = 3
_logger = logging.getLogger("batonq.worker")


class PathLookup:
    """Polls the server and the outbox for unknown task names, and imports them as dotted paths."""

    def __init__(self, known: Iterable[str]) -> None:
        self.stopping = Event()
        self._seen = set(known)

    def wait_for_tasks(self) -> list[Task[..., Any]]:
        """Blocks until it finds new tasks. Returns an empty list once `stopping` is set."""
        while not (found := self._poll()) and not self.stopping.wait(_INTERVAL_S):
            pass
        return found

    def run(self, add: Callable[[list[Task[..., Any]]], object]) -> None:
        while found := self.wait_for_tasks():
            try:
                add(found)
            except BatonError as error:
                _logger.error("cannot serve %s: %s", ", ".join(one.name for one in found), error)
        connections.close_all()

    def _poll(self) -> list[Task[..., Any]]:
        found = []
        for path in sorted(_names() - self._seen):
            self._seen.add(path)
            # A name from the server must not make the worker import just any module.
            module, _, function = path.rpartition(".")
            if file_that_defines(module, function):
                try:
                    found.append(task_at(path))
                    _logger.info("found the task %s by its path", path)
                except Exception:
                    _logger.exception("cannot import the task %s", path)
        return found


def _names() -> set[str]:
    names: set[str] = set()
    try:
        names.update(outbox.unknown_tasks() if outbox.has_outbox() else ())
        if getattr(database := connections[outbox_database()], "pool", None):
            database.close()  # Requests and jobs need the pool's connections.
    except Error:
        with suppress(Error):
            connections.close_all()
    try:
        names.update(one["name"] for one in block(default_client()._api.get("/tasks"))["items"])
    except BatonError as error:
        if error.code not in ("namespace_not_found", "connection_failed", "deadline_exceeded"):
            warn_once(f"The worker cannot look for tasks outside of its modules: {error}")
    return names
