"""What jobs know of their worker's connection."""

import asyncio

from ..pipe import now
from ..values import PAYLOAD_BYTES_MAX_DEFAULT, ValueLimits
from .host import Host
from .settings import Settings
from .threads import Threads


class ConnectedHost(Host):
    """The state of the connection and the lease. The subclass `Runner` keeps it up to date."""

    def __init__(self, settings: Settings) -> None:
        super().__init__(Threads())
        self.settings = settings
        self.namespace = settings.endpoint.namespace
        self.around = settings.around
        self.fatal = settings.fatal
        self.registered = asyncio.Event()
        self.connection_count = 0
        self.is_draining = False
        self.limits = ValueLimits(PAYLOAD_BYTES_MAX_DEFAULT, 0)
        self._lease_ends_at = 0.0
        self._lease_told = asyncio.Event()

    @property
    def has_lease(self) -> bool:
        return now() < self._lease_ends_at

    async def wait_for_lease(self) -> None:
        """Waits until the lease is valid. A stale attempt is abandoned, which cancels the wait."""
        while not self.has_lease:
            self._lease_told.clear()
            await self._lease_told.wait()
