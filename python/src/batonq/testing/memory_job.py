"""The `Activation` of a function that runs in memory."""

import asyncio
import inspect
import logging
from collections.abc import Callable, Sequence
from typing import Any

from ..errors import refuse
from ..gen import wire
from ..worker.chunks import Chunks
from .memory_history import MemoryHistory

#: The same limit as on a server.
_RECORDS_MAX = 50_000


class MemoryJob:
    """`appends` has what the latest attempt of each step has written to streams."""

    result_bytes_max = 100 * 1024 * 1024
    log = logging.getLogger("batonq.testing")
    code_version = stop_reason = around_step = None
    #: The event loop of the current replay.
    loop: asyncio.AbstractEventLoop
    has_lease, is_expired, is_draining = True, False, False
    waits_out_outages = False

    def __init__(self, run_id: str, server: MemoryHistory, fatal: Sequence[Any]) -> None:
        self.run_id = run_id
        self.fatal = fatal
        self.generation = 1
        self.appends: dict[tuple[int, str], list[wire.StreamAppend]] = {}
        self._server = server

    @property
    def predates_upgrade(self) -> bool:
        return False

    @property
    def has_streams(self) -> bool:
        return bool(self.appends)

    def fits(self, timeout_ms: int) -> bool:
        return True

    def on_stop(self, _callback: object) -> None:
        pass

    def on_expiry(self, _callback: object) -> None:
        pass

    async def checkpoint(
        self,
        revision: int,
        records: Sequence[wire.NewStepRecord],
        *,
        plan_request: wire.PlanRequest | None = None,
        **_hints: bool,
    ) -> wire.CheckpointAck:
        if revision > _RECORDS_MAX:
            refuse(f"The function has made {_RECORDS_MAX} records. Use ctx.continue_as_new.")
        return await self._server.checkpoint(revision, records, plan_request)

    def open_chunks(self, step: str) -> Chunks:
        appends = self.appends[self.generation, step] = []

        async def send(append: wire.StreamAppend) -> None:
            appends.append(append)

        return Chunks(self.loop, send)

    async def call(self, function: Callable[..., Any], /, *args: Any) -> Any:
        if inspect.iscoroutinefunction(function):
            return await function(*args)
        value = await asyncio.to_thread(function, *args)
        return await value if inspect.isawaitable(value) else value
