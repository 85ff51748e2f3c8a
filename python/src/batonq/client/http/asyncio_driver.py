"""The driver of `AsyncClient`. Its sockets belong to no event loop, so any loop can reuse them."""

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import suppress
from socket import SHUT_RDWR, socket

from .driver import RECEIVE_BYTES
from .pool import IDLE_CONNECTIONS_MAX


class AsyncioDriver:
    """Waits in whichever event loop is running."""

    def __init__(self) -> None:
        self._turns: dict[asyncio.AbstractEventLoop, asyncio.Semaphore] = {}

    async def send(self, sock: socket, data: bytes, seconds: float) -> None:
        await _within(sock, seconds, asyncio.get_running_loop().sock_sendall(sock, data))

    async def receive(self, sock: socket, seconds: float) -> bytes:
        loop = asyncio.get_running_loop()
        return await _within(sock, seconds, loop.sock_recv(sock, RECEIVE_BYTES))

    async def sleep(self, seconds: float) -> None:
        await asyncio.sleep(seconds)

    async def offload[T](self, blocking: Callable[[], T]) -> T:
        return await asyncio.to_thread(blocking)

    def turn(self) -> asyncio.Semaphore:
        loop = asyncio.get_running_loop()
        if loop not in self._turns:
            for other in self._turns.copy():
                if other.is_closed():
                    self._turns.pop(other, None)
            self._turns[loop] = asyncio.Semaphore(IDLE_CONNECTIONS_MAX)
        return self._turns[loop]

    def scope(self) -> object:
        return asyncio.get_running_loop()

    def event(self) -> "_Event":
        return _Event()

    async def wait(self, event: "_Event", seconds: float) -> None:
        await asyncio.wait([event], timeout=seconds)


class _Event(asyncio.Future[None]):
    """An event that is a future, so that a wait with a timeout needs no extra task."""

    def set(self) -> None:
        self.set_result(None)

    def is_set(self) -> bool:
        return self.done()


async def _within[T](sock: socket, seconds: float, operation: Awaitable[T]) -> T:
    is_late = False

    def interrupt() -> None:
        nonlocal is_late
        is_late = True
        with suppress(OSError):
            sock.shutdown(SHUT_RDWR)

    timer = asyncio.get_running_loop().call_later(seconds, interrupt)
    try:
        result = await operation
    except OSError:
        if not is_late:
            raise
    finally:
        timer.cancel()
    if is_late:
        raise TimeoutError("timed out")
    return result
