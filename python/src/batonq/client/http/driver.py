"""Drivers do all the waiting, so the rest of the client is written once, as coroutines.

With the blocking driver these coroutines never suspend, so they run without an event loop.
"""

import threading
import time
from collections.abc import AsyncGenerator, Callable, Coroutine, Generator
from contextlib import AbstractAsyncContextManager, nullcontext
from socket import socket
from typing import Any, Protocol, cast

RECEIVE_BYTES = 64 * 1024


class Driver(Protocol):
    """Waits for sockets, time and blocking functions. Sockets raise `TimeoutError`."""

    async def send(self, sock: socket, data: bytes, seconds: float) -> None: ...

    async def receive(self, sock: socket, seconds: float) -> bytes: ...

    async def sleep(self, seconds: float) -> None: ...

    async def offload[T](self, blocking: Callable[[], T]) -> T: ...

    def turn(self) -> AbstractAsyncContextManager[None]:
        """Limits the number of concurrent calls."""

    def scope(self) -> object:
        """Returns a value that is equal for all callers that can share an `event`."""

    def event(self) -> Any: ...

    async def wait(self, event: Any, seconds: float) -> None:
        """Returns when the event is set, or after `seconds`."""


class BlockingDriver:
    """Blocks the calling thread."""

    async def send(self, sock: socket, data: bytes, seconds: float) -> None:
        sock.settimeout(seconds)
        sock.sendall(data)

    async def receive(self, sock: socket, seconds: float) -> bytes:
        sock.settimeout(seconds)
        return sock.recv(RECEIVE_BYTES)

    async def sleep(self, seconds: float) -> None:
        time.sleep(seconds)

    async def offload[T](self, blocking: Callable[[], T]) -> T:
        return blocking()

    def turn(self) -> AbstractAsyncContextManager[None]:
        return nullcontext()

    def scope(self) -> None:
        return None

    def event(self) -> threading.Event:
        return threading.Event()

    async def wait(self, event: threading.Event, seconds: float) -> None:
        event.wait(seconds)


def block[T](operation: Coroutine[Any, Any, T]) -> T:
    """Runs an operation over the blocking driver."""
    try:
        operation.send(None)
    except StopIteration as end:
        return cast(T, end.value)
    raise AssertionError("an operation of a blocking client has suspended")


def block_each[T](items: AsyncGenerator[T, None]) -> Generator[T, None, None]:
    """Iterates synchronously over an async generator that uses the blocking driver."""
    try:
        while True:
            yield block(items.asend(None))
    except StopAsyncIteration:
        return
    finally:
        block(items.aclose())
