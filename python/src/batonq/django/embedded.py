"""`BATON["embed"]`: a process starts the server when it needs it, and web processes run jobs."""

import logging
import os
import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from functools import cache
from threading import Lock, Thread
from typing import Any, NoReturn

from django.core.exceptions import ImproperlyConfigured, MiddlewareNotUsed
from django.db import connections

from ..client.outbox_proof import RELAYS
from ..embed.embedding import Embedding
from ..embed.process import caller
from ..embed.worker_life import in_background
from ..middleware import read_around
from . import outbox, settings
from .database_login import login_options
from .relay_process import relay_process
from .worker import discover, like_a_request, queues_of

_starting = Lock()


def embedding() -> Embedding:
    """Returns the embedded server of this process, and starts it on the first call."""
    with _starting:
        return _start()


def needs_relay() -> bool:
    """Whether the outbox needs a relay. A server in the same database reads the outbox itself."""
    return outbox.has_outbox() and not _shares_database()


def worker_middleware(_get_response: object) -> NoReturn:
    """Starts the embedded worker. Django loads middleware only in processes that serve requests."""
    is_test = caller("django.test.client", "request") or caller("django.test.testcases", "run")
    if not is_test and not settings.is_set("eager"):
        _serve()
    raise MiddlewareNotUsed


@cache
def _start() -> Embedding:
    options = _options()
    options.pop("worker", None)
    if not _shares_database():
        RELAYS.add(relay_process)
        return Embedding(options)
    options.pop("database_url", None)
    own = Embedding(login_options() | {name: it for name, it in options.items() if it is not None})
    _stop_with_test_database(own)
    return own


def _stop_with_test_database(own: Embedding) -> None:
    """Stops the server before Django drops the test database, which fails while it is in use.

    Django sends no signal before that, so this patches `destroy_test_db`.
    """
    creation: Any = type(connections[settings.outbox_database()].creation)
    destroy = creation.destroy_test_db

    def stop_and_destroy(*args: Any, **kwargs: Any) -> None:
        own.stop()
        destroy(*args, **kwargs)

    creation.destroy_test_db = stop_and_destroy


@cache
def _serve() -> None:
    own, options = embedding(), _options()
    if options.get("worker", True):
        tasks = discover([*options.get("tasks", ()), *options.get("workflows", ())])
        own.run(lambda: _working(own, tasks, options))


@contextmanager
def _working(own: Embedding, tasks: list[Any], options: dict[str, Any]) -> Iterator[None]:
    def add(found: list[Any]) -> None:
        worker._add(found, [] if "queues" in options else queues_of(found))

    # Under gevent, requests would see the worker's event loop, and Django would refuse queries.
    if (gevent := sys.modules.get("gevent.monkey")) and gevent.is_module_patched("threading"):
        raise ImproperlyConfigured(
            "A web process cannot run jobs under gevent. "
            'Set BATON["embed"] to {"worker": False}, and run manage.py baton_worker.'
        )
    with ExitStack() as stack:
        if needs_relay():
            stack.enter_context(relay_process(own.place.address))
        if tasks:
            around = [like_a_request, *read_around(options.get("around"))]
            queues = options.get("queues") or queues_of(tasks)
            worker = own.worker(tasks, setup="django:setup", around=around, queues=queues)
            stack.enter_context(in_background(worker))
        else:
            logging.getLogger("batonq.embed").warning("no worker runs: no app has a tasks.py")
        if tasks and settings.has_backend():
            from .path_lookup import PathLookup

            lookup = PathLookup(task.name for task in tasks)
            stack.callback(lookup.stopping.set)
            Thread(target=lookup.run, args=[add], name="baton-lookup", daemon=True).start()
        yield


def _options() -> dict[str, Any]:
    shared = settings.client_options() | settings.worker_options() | settings.handler_options()
    return shared | (settings.embed_options() or {})


def _shares_database() -> bool:
    is_elsewhere = any(map(_options().get, ("address", "database_url", "data_directory")))
    is_postgres = connections[settings.outbox_database()].vendor == "postgresql"
    return is_postgres and not is_elsewhere and not os.environ.get("BATON_ADDRESS")
