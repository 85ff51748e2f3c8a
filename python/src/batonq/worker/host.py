"""What attempts need from their process: the worker's, or that of an isolated task."""

import asyncio
import inspect
import itertools
from collections.abc import Callable
from contextlib import AbstractContextManager, nullcontext
from typing import Any

from ..errors import BatonError
from ..pipe import Pipe
from .threads import Threads

Around = Callable[[], AbstractContextManager[object]]


class Host:
    def __init__(self, threads: Threads) -> None:
        self.loop = asyncio.get_running_loop()
        self.pipe = Pipe(self)
        self.threads = threads
        self.namespace = ""
        self.around: Around = nullcontext
        self.fatal: list[Any] = []
        self.numbers = itertools.count(1)
        """For tickets and writers."""
        self._replies: dict[int, asyncio.Future[Any]] = {}

    async def ask(self, name: str, *args: object) -> bytes:
        """Sends a message with a ticket, and waits for its reply. Raises `BatonError`."""
        ticket = next(self.numbers)
        self._replies[ticket] = future = self.loop.create_future()
        self.pipe.send(name, ticket, *args)
        if self.pipe.closed.is_set():
            self.fail_requests()
        try:
            reply = await future
        finally:
            del self._replies[ticket]
        if isinstance(reply, bytes):
            return reply
        raise BatonError(*reply)

    def on_reply(self, ticket: int, reply: bytes | tuple[str, str]) -> None:
        if (future := self._replies.get(ticket)) and not future.done():
            future.set_result(reply)

    def fail_requests(self) -> None:
        for ticket in self._replies:
            self.on_reply(ticket, ("connection_failed", "the worker has stopped"))

    def wrapped(self, function: Callable[[], Any]) -> Any:
        """Calls user code within `around`."""
        with self.around():
            return function()
        raise _swallowed()

    async def awrapped(self, function: Callable[[], Any]) -> Any:
        with self.around():
            value = function()
            return await value if inspect.isawaitable(value) else value
        raise _swallowed()


def _swallowed() -> RuntimeError:
    return RuntimeError("the handler has failed, and `around` has suppressed its error")
