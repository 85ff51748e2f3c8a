"""The clients that `task.enqueue()` and `task.aenqueue()` use."""

from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar
from functools import cache
from typing import Any, Unpack

from ..endpoint import socket_beside
from ..errors import refuse
from .asynchronous import AsyncClient
from .blocking import Client
from .settings import ClientOptions, default_url


class _Defaults:
    """The default clients. Needs no lock: racing threads only create a harmless extra client."""

    def __init__(self, options: ClientOptions) -> None:
        self.options = options
        self.client: Client | None = None
        self.async_client: AsyncClient | None = None
        self.prepare: Callable[[], object] | None = None


def _prepared() -> _Defaults:
    if prepare := _defaults.prepare:
        prepare()
    return _defaults


_defaults = _Defaults({})
_current: ContextVar[Callable[[], _Defaults]] = ContextVar("clients", default=_prepared)


def configure(**options: Unpack[ClientOptions]) -> None:
    """Replaces the options of the default clients. Omitted ones come from the environment."""
    global _defaults
    defaults = _Defaults(options)
    defaults.client = Client(**options)
    _defaults = defaults


def configure_on_first_use(prepare: Callable[[], object]) -> None:
    """Calls `prepare` when a default client is first needed. `prepare` must call `configure`."""
    _defaults.prepare = prepare


@contextmanager
def configured(**options: Unpack[ClientOptions]) -> Iterator[None]:
    """`configure` until the end of the block."""
    global _defaults
    before = _defaults
    configure(**options)
    try:
        yield
    finally:
        _defaults = before


def worker_options(own: Mapping[str, Any]) -> Any:
    """Returns the options of `configure`, overridden by a worker's `own` options."""
    has_credential = own.keys() & {"api_key", "token"}
    embedded = socket_beside(own.get("url") or _defaults.options.get("url"), "grpc")
    return {
        **({"address": embedded} if embedded else {}),
        **_defaults.options,
        **({"api_key": None, "token": None} if has_credential else {}),
        **own,
    }


def follow_worker(own: Mapping[str, Any] | None) -> None:
    """In this context, points the default clients at the server and namespace of a worker.

    `own` has the worker's client options. It is None in an isolated process that could not get a
    copy of them, and using a default client then raises.
    """

    @cache
    def defaults() -> _Defaults:
        if own is None:
            refuse(
                "a token function or codec object cannot reach an isolated task, nor can a "
                "function for gateway_headers; "
                "pass it to configure() in the task's module, not to Worker"
            )
        options = worker_options(own)
        address = options.pop("address", None)
        options["url"] = options.get("url") or default_url(address)
        return _Defaults(options)

    if own != {}:
        _current.set(defaults)


def default_client() -> Client:
    """Returns the blocking client of this process."""
    defaults = _current.get()()
    defaults.client = defaults.client or Client(**defaults.options)
    return defaults.client


def default_async_client() -> AsyncClient:
    """Returns the asyncio client of this process."""
    defaults = _current.get()()
    defaults.async_client = defaults.async_client or AsyncClient(**defaults.options)
    return defaults.async_client
