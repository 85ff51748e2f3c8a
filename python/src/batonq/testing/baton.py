"""The value of the fixture `baton`."""

from __future__ import annotations

import os
from collections.abc import Iterable
from contextlib import ExitStack
from typing import TYPE_CHECKING, Any

from ..client import AsyncClient, Client, default_async_client, default_client
from ..client.api import body_of
from ..client.defaults import configured
from ..client.http.driver import block
from ..client.http.transport import Request
from ..duration import Duration
from ..errors import BatonError
from .server import TemporaryServer

if TYPE_CHECKING:
    from .. import Task, Worker, Workflow

_OF_OTHER_SERVERS = ("API_KEY", "TLS", "CA_FILE", "CERT_FILE", "KEY_FILE")


class Baton:
    """A new namespace. Until `close()`, the default clients and the environment point to it."""

    def __init__(self, server: TemporaryServer) -> None:
        self._server = server
        self.url: str = server.url
        self.address: str = server.address
        self.namespace: str = f"test-{os.urandom(6).hex()}"
        own = {"URL": self.url, "ADDRESS": self.address, "NAMESPACE": self.namespace}
        with ExitStack() as stack:
            for name in (*own, *_OF_OTHER_SERVERS):
                stack.callback(_set_variable, f"BATON_{name}", os.environ.get(f"BATON_{name}"))
                _set_variable(f"BATON_{name}", own.get(name))
            stack.enter_context(configured())
            self.client: Client = stack.enter_context(default_client())
            self.async_client: AsyncClient = default_async_client()
            stack.callback(self._cancel_leftovers)
            self._stack = stack.pop_all()

    def worker(
        self, tasks: Iterable[Task[..., Any] | Workflow[..., Any]], **options: Any
    ) -> Worker:
        """Runs a worker in a thread until the end of the test. It takes the options of `Worker`."""
        from .. import Worker

        worker = Worker(list(tasks), **options)
        self._stack.enter_context(worker)
        # The end of a test does not wait for running handlers.
        self._stack.callback(worker.stop)
        return worker

    def skip_time(self, duration: Duration) -> None:
        """Moves the server's clock forward, and lets runs react to each timer on the way.

        Call it while no job runs: leases follow real time.
        """
        self._server.skip_time(duration)

    def close(self) -> None:
        """Stops the workers, and cancels what is unfinished."""
        self._stack.close()

    def _cancel_leftovers(self) -> None:
        """Cancels the test's schedules, runs and jobs, for which a later `skip_time` would wait."""
        api = self.client._api
        try:
            for schedule in block(api.get("/schedules"))["items"]:
                self.client.schedules.delete(schedule["name"])
            runs = body_of({"kind": "cancel", "filter": {"all": True}})
            block(api.call(Request("POST", "/runs/changes", runs)))
            block(api.call(Request("POST", "/jobs/cancel", body_of({"filter": {"all": True}}))))
        except BatonError as error:
            if error.code != "namespace_not_found":
                raise


def _set_variable(name: str, value: str | None) -> None:
    if value is None:
        os.environ.pop(name, None)
    else:
        os.environ[name] = value
