"""What one attempt of a handler or step writes to streams: buffered, and sent one batch at a time.

After a refusal nothing more is accepted, so a stream never has a gap.
"""

import asyncio
import re
import threading
from collections import deque
from collections.abc import Awaitable, Callable
from contextlib import AbstractContextManager, nullcontext

from ..errors import BatonError, refuse, shown
from ..gen.wire import StreamAppend
from ..json_text import to_json
from .chunk_mask import ChunkMask
from .redactor import Redactor

PROGRESS_INTERVAL_S = 0.1
_PROGRESS_BYTES_MAX = 16 * 1024
_CHUNK_BYTES_MAX = 1024 * 1024
_BATCH_BYTES = 128 * 1024
_ROOM_BYTES = 512 * 1024
"""While more bytes than this are buffered, a write waits."""
_BUFFER_BYTES_MAX = 64 * 1024 * 1024
"""Beyond this, a write fails. It bounds `write()` on the event loop, which cannot wait."""
_CHUNK_BYTES = 64
"""The approximate memory overhead of a buffered chunk, in addition to its JSON."""


class StreamWriter:
    """Writes to one stream. The server commits all chunks before the attempt's result.

    If a chunk is refused, the attempt fails, even if your code catches the error.
    """

    def __init__(self, chunks: "Chunks", name: str) -> None:
        self._chunks = chunks
        self._name = name

    def write(self, value: object) -> None:
        """Appends up to 1 MiB of JSON. In a `def` handler, it waits while the buffer is full."""
        self._chunks.add(self._name, value)
        self._chunks.wait_for_room()

    async def awrite(self, value: object) -> None:
        """`write` for `async def` handlers."""
        self._chunks.add(self._name, value)
        await asyncio.sleep(0)
        if not self._chunks.has_room():
            await asyncio.to_thread(self._chunks.wait_for_room)


class Chunks:
    """An attempt's stream buffer. Await it on the worker's loop; other methods are thread-safe."""

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        send: Callable[[StreamAppend], Awaitable[None]],
        redactor: Redactor | None = None,
        transfer: Callable[[], AbstractContextManager[None]] = nullcontext,
    ) -> None:
        self.is_closed = False
        self._loop = loop
        self._send = send
        self._redactor = redactor
        self._transfer = transfer
        self._changed = threading.Condition()
        self._queues: dict[str, deque[bytes]] = {}
        self._masks: dict[str, ChunkMask] = {}
        self._bytes = 0
        self._progress: bytes | None = None
        self._is_due = False
        self._is_sending = False
        self._sender: asyncio.Task[None] | None = None
        self._failure: Exception | None = None

    def writer(self, name: str) -> StreamWriter:
        if not isinstance(name, str) or not re.fullmatch(r"[^\W_][\w.:/-]{0,127}", name, re.A):
            refuse(f"stream must be 1 to 128 letters, digits or _ - . : /, got {shown(name)}")
        return StreamWriter(self, name)

    def announce(self) -> None:
        """Sends a batch even if it is empty. The first batch voids earlier attempts' chunks."""
        with self._changed:
            if not self.is_closed:
                self._is_due = True
                self._wake()

    def progress(self, value: object) -> None:
        """Reports the progress of a step. A new value replaces a value that is not sent yet."""
        text = progress_json(value)
        with self._changed:
            if self._progress is None and not self.is_closed:
                later = self._loop.call_later
                self._loop.call_soon_threadsafe(later, PROGRESS_INTERVAL_S, self.announce)
            self._progress = text

    def add(self, name: str, value: object) -> None:
        with self._changed:
            if self.is_closed:
                return
            if self._failure is None:
                try:
                    self._add(name, _bounded_json("chunk", value, _CHUNK_BYTES_MAX))
                except BatonError as error:
                    self._failure = error
            if self._failure is not None:
                raise self._failure

    def has_room(self) -> bool:
        return self._bytes <= _ROOM_BYTES or self.is_closed or self._failure is not None

    def wait_for_room(self) -> None:
        if not self.has_room() and asyncio._get_running_loop() is not self._loop:
            with self._changed:
                self._changed.wait_for(self.has_room)

    async def finish(self) -> None:
        """Closes the buffer after the user's code has returned. Raises the first write error."""
        await self.close()
        if self._failure is not None:
            raise self._failure

    async def close(self) -> None:
        """Ignores further writes, and returns when all buffered chunks are sent or refused."""
        with self._changed:
            for name, mask in self._masks.items():
                self._queue(name, mask.flush())
            if self._progress is not None:
                self.announce()
            self.is_closed = True
            self._changed.notify_all()
        if self._is_sending:
            with self._transfer():
                await asyncio.shield(self._start())

    def _add(self, name: str, chunk: bytes) -> None:
        if self._bytes > _BUFFER_BYTES_MAX:
            message = f"over {_BUFFER_BYTES_MAX} bytes of chunks wait for the server; use awrite()"
            raise BatonError("resource_exhausted", message)
        if self._redactor is None:
            self._queue(name, [chunk])
        else:
            self._queue(name, self._masks.setdefault(name, ChunkMask(self._redactor)).add(chunk))

    def _queue(self, name: str, chunks: list[bytes]) -> None:
        for chunk in chunks:
            self._queues.setdefault(name, deque()).append(chunk)
            self._bytes += len(chunk) + _CHUNK_BYTES
            self._wake()

    def _wake(self) -> None:
        if not self._is_sending:
            self._is_sending = True
            self._loop.call_soon_threadsafe(self._start)

    def _start(self) -> asyncio.Task[None]:
        self._sender = self._sender or self._loop.create_task(self._send_all())
        return self._sender

    async def _send_all(self) -> None:
        try:
            while (batch := self._take()) is not None:
                await self._send(batch)
            self._sender = None
        except Exception as error:
            with self._changed:
                self._failure = self._failure or error
                self._changed.notify_all()

    def _take(self) -> StreamAppend | None:
        """Returns the next batch, or None if nothing is due. Streams are served round-robin."""
        with self._changed:
            self._is_sending = self._is_due or bool(self._queues)
            if not self._is_sending:
                return None
            batch = StreamAppend(stream=next(iter(self._queues), ""), progress=self._progress)
            queue = self._queues.pop(batch.stream, None)
            size = 0
            while queue and (size == 0 or size + len(queue[0]) <= _BATCH_BYTES):
                size += len(queue[0]) + _CHUNK_BYTES
                batch.chunks.append(queue.popleft())
            if queue:
                self._queues[batch.stream] = queue
            self._progress, self._is_due = None, False
            self._bytes -= size
            self._changed.notify_all()
            return batch


def progress_json(value: object) -> bytes:
    return _bounded_json("progress", value, _PROGRESS_BYTES_MAX)


def _bounded_json(name: str, value: object, bytes_max: int) -> bytes:
    text = to_json(name, value)
    if len(text) > bytes_max:
        message = f"{name} must be at most {bytes_max} bytes of JSON, got {len(text)}"
        raise BatonError("payload_too_large", message, {"bytes": len(text), "bytesMax": bytes_max})
    return text
