"""The start and the end of the link's process."""

import asyncio
import os
import signal
from typing import Any, NoReturn

from ..endpoint import Endpoint
from ..errors import BatonError
from ..loop_state import LoopState
from ..pipe import Pipe
from .lifetime import ENDLESS, Lifetime


def main() -> None:
    # Terminals and supervisors signal the whole group. The worker decides when the link ends.
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.SIG_IGN)
    os.environ.setdefault("GRPC_VERBOSITY", "NONE")
    asyncio.run(_Program().run())


class _Program:
    _linked: asyncio.Task[None] | None = None
    _lifetime = ENDLESS

    async def run(self) -> None:
        asyncio.get_running_loop().set_exception_handler(_crash)
        self._pipe = Pipe(self)
        await self._pipe.attach()
        await self._pipe.closed.wait()
        if self._linked is not None:
            await self._linked
        # Exit without cleaning up, because the shutdown of grpcio can hang.
        os._exit(0)

    def on_lifetime(self, ends_at: float, idle_s: float) -> None:
        self._lifetime = Lifetime(ends_at, idle_s)

    def on_configure(self, pid: int, loop_fd: int, endpoint: dict[str, Any], hello: bytes) -> None:
        from ..gen.wire import Hello
        from ..rpc import remove_tunnels
        from .link import Link

        async def run() -> None:
            try:
                await link.run()
            except BatonError as error:
                # The server calls a wrong database schema an invalid argument. For the user, it is
                # a fault in the configured database URL.
                is_config = error.details.get("field") == "databaseSchema"
                code = "invalid_config" if is_config else error.code
                self._pipe.send("refused", code, error.message)
            finally:
                self._pipe.close()
                remove_tunnels()

        link = Link(
            self._pipe, pid, LoopState(loop_fd), Endpoint(**endpoint), Hello.FromString(hello)
        )
        link.limit(self._lifetime)
        self._pipe.receiver = link
        self._linked = asyncio.create_task(run())


def _crash(loop: asyncio.AbstractEventLoop, context: dict[str, Any]) -> NoReturn:
    """After a bug, the link must not go on renewing a lease. The worker starts a new one."""
    loop.default_exception_handler(context)
    os._exit(1)
