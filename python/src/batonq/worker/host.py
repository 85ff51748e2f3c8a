"""What attempts need from their process: the worker's, or that of an isolated task."""

import asyncio
import inspect
import itertools
from collections.abc import Callable
from contextlib import (
    AbstractAsyncContextManager,
    AbstractContextManager,
    AsyncExitStack,
    ExitStack,
)
from typing import Any

from ..client.guards import Waiter
from ..errors import BatonError
from ..pipe import Pipe
from .threads import Threads

Around = Callable[[], AbstractContextManager[object] | AbstractAsyncContextManager[object]]


class Host:
    def __init__(self, threads: Threads) -> None:
        self.loop = asyncio.get_running_loop()
        self.pipe = Pipe(self)
        self.threads = threads
        self.namespace = ""
        self.around: list[Around] = []
        """The middleware, with the outermost first."""
        self.fatal: list[Any] = []
        self.numbers = itertools.count(1)
        """Gives unique numbers to the tickets of `ask` and to stream writers."""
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

    def on_reply(self, ticket: int, reply: bytes | tuple[Any, ...]) -> None:
        if (future := self._replies.get(ticket)) and not future.done():
            future.set_result(reply)

    def fail_requests(self) -> None:
        for ticket in self._replies:
            self.on_reply(ticket, ("connection_failed", "the worker has stopped"))

    def wrapped(self, function: Callable[[], Any]) -> Any:
        """Calls user code within `around`."""
        if not self.around:
            return function()
        with ExitStack() as stack:
            for around in self.around:
                manager = around()
                if not isinstance(manager, AbstractContextManager):
                    raise TypeError("around a def, `around` must make a plain context manager")
                stack.enter_context(manager)
            return function()
        raise _swallowed()

    async def awrapped(self, function: Callable[[], Any]) -> Any:
        if not self.around:
            value = function()
            return await value if inspect.isawaitable(value) else value
        async with AsyncExitStack() as stack:
            for around in self.around:
                manager = around()
                if isinstance(manager, AbstractAsyncContextManager):
                    await stack.enter_async_context(manager)
                else:
                    stack.enter_context(manager)
            value = function()
            return await value if inspect.isawaitable(value) else value
        raise _swallowed()

    def waiter_of(self, serial: int) -> Waiter | None:
        return None


def _swallowed() -> RuntimeError:
    return RuntimeError("the handler has failed, and `around` has suppressed its error")
