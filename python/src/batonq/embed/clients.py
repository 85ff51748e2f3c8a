"""`embed_baton`, and the clients that it returns."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, asynccontextmanager
from typing import Any, Unpack

from ..client import AsyncClient, Client
from .embedding import Embedding
from .options import EmbedOptions
from .worker_life import in_background, on_this_loop


class EmbeddedBaton(Client):
    """Made by `embed_baton`. The end of a `with` block calls `stop`."""

    _embedding: Embedding
    address: str
    """The server's gRPC address, for `Worker` and the `baton` command."""
    database_url: str
    """The URL of the database, embedded or not. With a separate server, set only if given."""

    def stop(self) -> None:
        """Waits for the running jobs. The server ends too, unless another process uses it."""
        self.close()
        self._embedding.stop()

    def __exit__(self, *_: object) -> None:
        self.stop()


class AsyncEmbeddedBaton(AsyncClient):
    """Made by `aembed_baton`, with the attributes of `EmbeddedBaton`."""

    address: str
    database_url: str


def embed_baton(**options: Unpack[EmbedOptions]) -> EmbeddedBaton:
    """Starts a server as a child process and a worker in a thread, and sets the default clients.

    The worker begins to drain on a SIGTERM or SIGINT that the application handles. Raises
    `BatonError` if the server cannot start.
    """
    tasks = _tasks_of(options)
    embedding = Embedding(options)
    if tasks:
        embedding.run(lambda: in_background(embedding.worker(tasks)))
    client = EmbeddedBaton(**embedding.client_options)
    client._embedding = embedding
    _describe(client, embedding)
    return client


@asynccontextmanager
async def aembed_baton(**options: Unpack[EmbedOptions]) -> AsyncIterator[AsyncEmbeddedBaton]:
    """`embed_baton` for `async with`. Tasks that are `async def` run on your event loop."""
    tasks = _tasks_of(options)
    starting = asyncio.ensure_future(asyncio.to_thread(Embedding, options))
    async with AsyncExitStack() as stack:
        # Cancelling does not end the thread, so its server must be stopped in that case too.
        stack.push_async_callback(_stop, starting)
        embedding = await asyncio.shield(starting)
        if tasks and embedding.may_work:
            worker = await asyncio.to_thread(embedding.worker, tasks)
            await stack.enter_async_context(on_this_loop(worker))
        async with AsyncEmbeddedBaton(**embedding.client_options) as client:
            _describe(client, embedding)
            yield client


async def _stop(starting: asyncio.Future[Embedding]) -> None:
    await asyncio.to_thread((await starting).stop)


def _tasks_of(options: EmbedOptions) -> list[Any]:
    return [*(options.get("tasks") or ()), *(options.get("workflows") or ())]


def _describe(client: EmbeddedBaton | AsyncEmbeddedBaton, embedding: Embedding) -> None:
    client.address = embedding.place.address
    # Leave the attribute unset instead of None, with which a driver would use its default database.
    if embedding.place.database_url:
        client.database_url = embedding.place.database_url
