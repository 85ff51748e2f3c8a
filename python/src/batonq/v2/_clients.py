"""The clients of `batonq.v2`."""

from .. import client
from ..client.defaults import default_client_of
from ..defaults import V2


class Client(client.Client):
    _defaults = V2


class AsyncClient(client.AsyncClient):
    _defaults = V2


def default_client() -> client.Client:
    """Returns the blocking client of this process."""
    return default_client_of(Client)


def default_async_client() -> client.AsyncClient:
    """Returns the asyncio client of this process."""
    return default_client_of(AsyncClient)
