"""The clients that `task.enqueue()` and `task.aenqueue()` use."""

from collections.abc import Iterator
from contextlib import contextmanager

from typing_extensions import Unpack

from .asynchronous import AsyncClient
from .blocking import Client
from .settings import ClientOptions


class _Defaults:
    """Without a lock: threads that race make a client too many, which is harmless."""

    def __init__(self, options: ClientOptions) -> None:
        self.options = options
        self.client: Client | None = None
        self.async_client: AsyncClient | None = None


_defaults = _Defaults({})


def configure(**options: Unpack[ClientOptions]) -> None:
    """Replaces the options of the default clients. Omitted ones come from the environment."""
    global _defaults
    defaults = _Defaults(options)
    defaults.client = Client(**options)
    _defaults = defaults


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


def default_client() -> Client:
    """Returns the blocking client of this process."""
    defaults = _defaults
    defaults.client = defaults.client or Client(**defaults.options)
    return defaults.client


def default_async_client() -> AsyncClient:
    """Returns the asyncio client of this process."""
    defaults = _defaults
    defaults.async_client = defaults.async_client or AsyncClient(**defaults.options)
    return defaults.async_client
