"""Renews a worker's lease through `RenewLease` while its stream does not. Any server can do that.

Behind a load balancer the worker cannot choose its server, and the one that it reaches may be
frozen or cut off from the database. So a call without a quick answer stays open, and the next one
goes out on a new connection. The first connection that gets the lease renewed is kept.
"""

import asyncio
import random
from collections.abc import Callable
from typing import Any

import grpc

from ..errors import BatonError
from ..gen import wire
from ..pipe import now

_PAUSE_S_MIN = 0.4
"""The shortest pause between two calls. Eight calls then fit into half a default lease."""
_PAUSE_GROWTH = 1.5
"""The pause grows by this factor after each failed call, so that workers do not flood servers."""
_OPEN_CALLS_MAX = 8


class Renewer:
    """`open_channel` gets the number of channels that were opened since the renewals began.

    `on_answer` gets the end of the granted lease, which has passed if the server granted none.
    """

    def __init__(
        self,
        open_channel: Callable[[int], Any],
        metadata: Callable[[], object],
        on_answer: Callable[[float], None],
    ) -> None:
        self._open_channel = open_channel
        self._metadata = metadata
        self._on_answer = on_answer
        self._calls: dict[asyncio.Task[None], Any] = {}
        """The calls in flight, each with its channel."""
        self._closing: set[asyncio.Task[None]] = set()
        self._kept: Any = None
        self._due_at = 0.0
        self._channel_count = 0
        self._pause_s = _PAUSE_S_MIN
        self._has_other_servers = True

    def tick(self, request: wire.RenewLeaseRequest) -> None:
        """Sends the request if a call is due."""
        if now() < self._due_at or len(self._calls) >= _OPEN_CALLS_MAX:
            return
        lease_s = request.lease_ms / 1_000
        self._plan(self._pause_s if self._has_other_servers else lease_s, lease_s)
        channel, self._kept = self._kept, None
        if channel is None:
            self._channel_count += 1
            try:
                channel = self._open_channel(self._channel_count - 1)
            except BatonError:
                # A TLS file cannot be read. The stream logs that when it reconnects.
                return
        self._calls[asyncio.create_task(self._call(channel, request))] = channel

    def rest(self) -> None:
        """Cancels the renewals and resets the backoff. It is cheap enough to call on every tick."""
        if self._due_at:
            self._cancel_calls()
            self._keep(None)
            self._due_at, self._channel_count = 0, 0
            self._pause_s, self._has_other_servers = _PAUSE_S_MIN, True

    async def _call(self, channel: Any, request: wire.RenewLeaseRequest) -> None:
        renew = channel.unary_unary(
            "/baton.v1.WorkerService/RenewLease",
            wire.RenewLeaseRequest.SerializeToString,
            wire.RenewLeaseResponse.FromString,
        )
        sent_at, lease_s = now(), request.lease_ms / 1_000
        try:
            # A later answer would grant a lease that is already over.
            response = await renew(request, metadata=self._metadata(), timeout=lease_s)
        except grpc.aio.AioRpcError:
            response = None
        own = asyncio.current_task()
        assert own is not None
        del self._calls[own]
        self._has_other_servers = response is None or response.has_other_servers
        if response is not None and response.lease_ms > 0:
            self._cancel_calls()
            self._keep(channel)
            # A database that stays slow makes every answer late, and more calls would not help.
            self._pause_s = max(_PAUSE_S_MIN, _PAUSE_GROWTH * (now() - sent_at))
            self._due_at = sent_at + lease_s / 4
        else:
            self._pause_s = min(self._pause_s * _PAUSE_GROWTH, lease_s)
            if self._has_other_servers:
                self._close(channel)
            else:
                self._keep(channel)
                self._plan(self._pause_s, lease_s)
        if response is not None:
            self._on_answer(sent_at + response.lease_ms / 1_000)

    def _plan(self, pause_s: float, lease_s: float) -> None:
        self._due_at = now() + min(pause_s, lease_s / 2) * random.uniform(0.75, 1)

    def _keep(self, channel: Any) -> None:
        if self._kept is not None:
            self._close(self._kept)
        self._kept = channel

    def _cancel_calls(self) -> None:
        while self._calls:
            call, channel = self._calls.popitem()
            call.cancel()
            self._close(channel)

    def _close(self, channel: Any) -> None:
        self._closing.add(task := asyncio.create_task(channel.close()))
        task.add_done_callback(self._closing.discard)
