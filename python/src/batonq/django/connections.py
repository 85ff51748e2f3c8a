"""Each job has its own database connections, as each request has."""

from contextlib import ContextDecorator

from asgiref.sync import SyncToAsync, ThreadSensitiveContext, sync_to_async
from django.db import close_old_connections, connections, reset_queries


class like_a_request(ContextDecorator):
    """Closes broken and expired connections around a `def`.

    The ORM calls of an `async def` get a thread, whose connections end with the job.
    """

    rolls_back = False

    def __enter__(self) -> None:
        reset_queries()
        close_old_connections()

    def __exit__(self, *_: object) -> None:
        for connection in connections.all(initialized_only=True):
            # An `atomic` that was left open would fail each later job of this thread.
            if connection.in_atomic_block:
                connection.close()
                del connections[connection.alias]
        self.__enter__()

    async def __aenter__(self) -> None:
        self._context = await ThreadSensitiveContext().__aenter__()  # type: ignore[no-untyped-call]

    async def __aexit__(self, *_: object) -> None:
        try:
            if self._context in SyncToAsync.context_to_thread_executor:
                await sync_to_async(connections.close_all)()
        finally:
            await self._context.__aexit__(None, None, None)
