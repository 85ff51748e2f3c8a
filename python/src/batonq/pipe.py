"""Messages between the processes of one worker, which share an interpreter and trust each other."""

import asyncio
import marshal
import socket
import subprocess
import sys
import time
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from threading import get_ident
from typing import Any

_CLOCK = getattr(time, "CLOCK_BOOTTIME", getattr(time, "CLOCK_MONOTONIC", 0))
_HEAD_BYTES = 8


def now() -> float:
    """Seconds by a monotonic clock that all processes share. It counts while a machine sleeps."""
    return time.clock_gettime(_CLOCK)


class Batcher[T]:
    """Passes items from any thread to the running loop, in order and with few wake-ups."""

    def __init__(self, deliver: Callable[[list[T]], None]) -> None:
        self._loop = asyncio.get_running_loop()
        self._thread = get_ident()
        self._deliver = deliver
        self._items: deque[T] = deque()
        self._is_planned = False

    def add(self, item: T) -> None:
        self._items.append(item)
        if self._is_planned:
            return
        try:
            self._is_planned = True
            is_here = get_ident() == self._thread
            (self._loop.call_soon if is_here else self._loop.call_soon_threadsafe)(self.flush)
        except RuntimeError:
            # An abandoned thread has outlived the loop.
            self._items = deque(maxlen=0)
        except BaseException:
            # The thread was interrupted, and other threads count on this flush.
            self._loop.call_soon_threadsafe(self.flush)
            raise

    def flush(self) -> None:
        self._is_planned = False
        if self._items:
            self._deliver([self._items.popleft() for _ in range(len(self._items))])


class Pipe(asyncio.Protocol):
    """`send("stop", 7)` calls `on_stop(7)` of the receiver at the other end."""

    def __init__(self, receiver: object) -> None:
        self.receiver = receiver
        self.closed = asyncio.Event()
        self._outgoing = Batcher(self._write)
        self._incoming = bytearray()
        self._transport: Any = None

    async def spawn(
        self, module: str, *fds: int, is_apart: bool = False
    ) -> "subprocess.Popen[bytes]":
        """Starts `main()` of a module in a new process, which must call `attach`."""
        code = f"import sys; sys.path[:] = sys.argv[2:]; from {module} import main; main()"
        own, other = socket.socketpair()
        with other:
            process = subprocess.Popen(
                [sys.executable, "-c", code, str(other.fileno()), *map(str, sys.path)],
                stdin=subprocess.DEVNULL,
                pass_fds=[other.fileno(), *fds],
                start_new_session=is_apart,
            )
        await self.attach(own)
        return process

    async def attach(self, end: socket.socket | None = None) -> None:
        end = end or socket.socket(fileno=int(sys.argv[1]))
        end.set_inheritable(False)
        await asyncio.get_running_loop().create_connection(lambda: self, sock=end)

    def send(self, *message: object) -> None:
        """Sends a message, which may contain only built-in types. Any thread may call it."""
        self._outgoing.add(message)

    def flush(self) -> None:
        self._outgoing.flush()

    def close(self) -> None:
        self.flush()
        if self._transport is not None:
            self._transport.close()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = transport

    def connection_lost(self, exc: Exception | None) -> None:
        # A failed write closes the transport, so read the messages that the peer has already sent.
        with suppress(OSError), self._transport.get_extra_info("socket").dup() as end:
            while isinstance(exc, OSError) and (data := end.recv(1 << 20)):
                self.data_received(data)
        self.closed.set()

    def data_received(self, data: bytes) -> None:
        buffer = self._incoming
        buffer += data
        while len(buffer) >= (end := _HEAD_BYTES + int.from_bytes(buffer[:_HEAD_BYTES], "big")):
            messages = marshal.loads(buffer[_HEAD_BYTES:end])
            del buffer[:end]
            for name, *args in messages:
                getattr(self.receiver, f"on_{name}")(*args)

    def _write(self, messages: list[Any]) -> None:
        if self._transport is not None and not self._transport.is_closing():
            data = marshal.dumps(messages)
            self._transport.write(len(data).to_bytes(_HEAD_BYTES, "big") + data)
