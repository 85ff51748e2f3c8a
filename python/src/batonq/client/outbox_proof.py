"""Checks that an embedded server can read a transaction's outbox. See docs/protocol.md."""

import time

from ..errors import BatonError
from ..warn_once import warn_once
from .settings import Settings

# A passed check expires, because privileges can change while the application runs.
_VALID_SECONDS = 5


class OutboxProof:
    def __init__(self, statement: str) -> None:
        self.statement = statement
        self._passed: set[str] = set()
        self._until = 0.0

    def covers(self, database: str) -> bool:
        """Whether this database has passed the check within the last few seconds."""
        if time.monotonic() >= self._until:
            self._passed, self._until = set(), time.monotonic() + _VALID_SECONDS
        return database in self._passed

    def judge(self, database: str, verdict: str | None) -> None:
        """Records the result of `statement`. Raises `invalid_config` if it reports an error."""
        severity, _, message = (verdict or "").partition(" ")
        if severity == "error":
            raise BatonError("invalid_config", message)
        if severity:
            warn_once(message)
        self._passed.add(database)


PROOFS: dict[str, OutboxProof] = {}
"""The check of each embedded server, by the server's URL."""
RELAYS: set[object] = set()
"""The relays of this process. They deliver what its server cannot read, so no check is needed."""


def proof_of(settings: Settings) -> OutboxProof | None:
    return None if RELAYS else PROOFS.get(settings.servers[0].url)
