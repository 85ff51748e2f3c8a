"""One stream to a server, from Hello to its end: reading, writing and heartbeats."""

import asyncio
import math
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from typing import Any

import grpc

from ..errors import BatonError
from ..gen import wire
from ..pipe import now
from ..rpc import error_of_rpc
from .outgoing import Outgoing

_WELCOME_TIMEOUT_S = 10
"""How long a new stream waits for the server's first response."""
_QUICK_WELCOME_TIMEOUT_S = 3
"""A shorter wait for reconnects. Behind a load balancer, the next try may find a live server."""
_QUEUED_WELCOME_TIMEOUT_S = 60
"""The wait once the server has queued the hello. Reconnecting would only queue it again."""
_DRAIN_TIMEOUT_S = 5
_CLOSE_TIMEOUT_S = 2
_SILENT_HEARTBEATS_MAX = 2
_REFUSALS = (
    grpc.StatusCode.INVALID_ARGUMENT,
    grpc.StatusCode.FAILED_PRECONDITION,
    grpc.StatusCode.UNIMPLEMENTED,
    grpc.StatusCode.UNAUTHENTICATED,
    grpc.StatusCode.PERMISSION_DENIED,
)


class Session:
    def __init__(
        self,
        outgoing: Outgoing,
        on_message: Callable[[wire.ServerMessage], None],
        on_lease: Callable[[float], None],
        *,
        is_quick: bool = False,
    ) -> None:
        self.is_open = False
        self.is_refused = False
        self.drained_at = math.inf
        """After a drain, the time from which no more jobs can be in flight to this worker."""
        self.contact_at = now()
        """When the worker sent the latest heartbeat or Hello that the server has answered."""
        self._outgoing = outgoing
        self._on_message = on_message
        self._on_lease = on_lease
        self._ended: asyncio.Future[BatonError] = asyncio.get_running_loop().create_future()
        self._urgent: deque[wire.WorkerMessage | None] = deque()
        self._welcome_timeout_s = _QUICK_WELCOME_TIMEOUT_S if is_quick else _WELCOME_TIMEOUT_S
        self._interval_s = math.inf
        self._beat_at = now()
        self._sequence = 0
        self._drain_sequence = math.inf
        self._unanswered: dict[int, float] = {}

    async def run(self, call: Any, hello: wire.Hello) -> BatonError:
        """Returns why the stream has ended."""
        self._urgent.append(wire.WorkerMessage(hello=hello))
        parts = (self._read, self._write, self._await_headers)
        tasks = [asyncio.create_task(part(call)) for part in parts]
        for task in tasks:
            task.add_done_callback(lambda task: task.cancelled() or task.result())
        try:
            return await self._ended
        finally:
            call.cancel()
            for task in tasks:
                task.cancel()

    def end(self, reason: BatonError | str) -> None:
        self.is_open = False
        if not self._ended.done():
            error = BatonError("connection_failed", reason) if isinstance(reason, str) else reason
            self._ended.set_result(error)

    def tick(self, blocked_ms: int) -> None:
        if not self.is_open:
            if now() >= self._beat_at + self._welcome_timeout_s:
                self.end("the server does not answer")
        elif now() >= self._beat_at + self._interval_s:
            if len(self._unanswered) >= _SILENT_HEARTBEATS_MAX:
                self.end("the server does not answer heartbeats")
            else:
                self._beat(blocked_ms)

    def tell_deadline(self, left_ms: float) -> None:
        self._urgent.append(wire.WorkerMessage(deadline=wire.Deadline(remaining_ms=int(left_ms))))
        self._outgoing.changed.set()

    def drain(self) -> None:
        if self.is_open and self.drained_at == math.inf:
            self._urgent.append(wire.WorkerMessage(drain=wire.Drain()))
            self._beat()
            self._drain_sequence, self.drained_at = self._sequence, now() + _DRAIN_TIMEOUT_S

    async def close(self, by: float) -> None:
        if self.is_open:
            self._urgent.append(None)
            self._outgoing.changed.set()
            await asyncio.wait([self._ended], timeout=min(_CLOSE_TIMEOUT_S, by - now()))

    def _beat(self, blocked_ms: int = 0) -> None:
        self._sequence += 1
        self._unanswered[self._sequence] = self._beat_at = now()
        heartbeat = wire.Heartbeat(sequence=self._sequence, blocked_ms=blocked_ms or None)
        self._urgent.append(wire.WorkerMessage(heartbeat=heartbeat))
        self._outgoing.changed.set()

    async def _await_headers(self, call: Any) -> None:
        """Extends the timeout when the headers arrive, which says that the hello is queued."""
        await call.initial_metadata()
        self._welcome_timeout_s = _QUEUED_WELCOME_TIMEOUT_S

    async def _read(self, call: Any) -> None:
        try:
            async for message in call:
                if not self._ended.done():
                    self._receive(message)
        except grpc.aio.AioRpcError as error:
            self.is_refused = error.code() in _REFUSALS
            self.end(error_of_rpc(error))
        finally:
            self.end("the server has ended the stream")

    def _receive(self, message: wire.ServerMessage) -> None:
        match message.WhichOneof("message"):
            case "welcome":
                hello_at, self.is_open = self._beat_at, True
                self.contact_at = hello_at
                self._interval_s = message.welcome.heartbeat_interval_ms / 1_000
                self._on_message(message)
                self._on_lease(hello_at + message.welcome.lease_ms / 1_000)
            case "heartbeat_ack":
                ack = message.heartbeat_ack
                sent_at = self._unanswered.get(ack.sequence, -math.inf)
                self.contact_at = max(self.contact_at, sent_at)
                self._unanswered = {n: at for n, at in self._unanswered.items() if n > ack.sequence}
                if ack.sequence >= self._drain_sequence:
                    self.drained_at = now()
                self._on_lease(sent_at + ack.lease_ms / 1_000)
            case "goodbye":
                self.end(f"the server said goodbye: {message.goodbye.reason}")
            case _:
                self._on_message(message)

    async def _write(self, call: Any) -> None:
        changed = self._outgoing.changed
        # A failed write is ignored, because `_read` gets the stream's status and ends the session.
        with suppress(grpc.aio.AioRpcError, asyncio.InvalidStateError):
            while True:
                changed.clear()
                await self._write_urgent(call)
                for message in self._outgoing.take() if self.is_open else ():
                    await call.write(message)
                    await self._write_urgent(call)
                await changed.wait()

    async def _write_urgent(self, call: Any) -> None:
        while self._urgent:
            message = self._urgent.popleft()
            await (call.done_writing() if message is None else call.write(message))
