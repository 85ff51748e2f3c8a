"""`embed_baton` of `batonq.v2`."""

from contextlib import AbstractAsyncContextManager

from typing_extensions import Unpack

from ..embed import clients
from ..embed.options import EmbedOptions
from ._clients import AsyncClient, Client


class EmbeddedBaton(clients.EmbeddedBaton, Client):
    pass


class AsyncEmbeddedBaton(clients.AsyncEmbeddedBaton, AsyncClient):
    pass


def embed_baton(**options: Unpack[EmbedOptions]) -> clients.EmbeddedBaton:
    """Starts a server as a child process and a worker in a thread, and sets the default clients."""
    return clients.embed_as(EmbeddedBaton, options)


def aembed_baton(
    **options: Unpack[EmbedOptions],
) -> AbstractAsyncContextManager[clients.AsyncEmbeddedBaton]:
    """`embed_baton` for `async with`. Tasks that are `async def` run on your event loop."""
    return clients.aembed_as(AsyncEmbeddedBaton, options)
