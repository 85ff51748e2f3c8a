"""Checks that an embedded server can take what a transaction writes. See docs/protocol.md."""

import time

from ..errors import BatonError
from ..warn_once import warn_once
from .settings import Settings

# Privileges can change while the application runs.
_VALID_SECONDS = 5


class OutboxProof:
    def __init__(self, statement: str) -> None:
        self.statement = statement
        self._passed: set[str] = set()
        self._until = 0.0

    def covers(self, database: str) -> bool:
        """Whether it has passed lately."""
        if time.monotonic() >= self._until:
            self._passed, self._until = set(), time.monotonic() + _VALID_SECONDS
        return database in self._passed

    def judge(self, database: str, verdict: str | None) -> None:
        """Takes the statement's result. Raises `invalid_config`, with the remedy."""
        severity, _, message = (verdict or "").partition(" ")
        if severity == "error":
            raise BatonError("invalid_config", message)
        if severity:
            warn_once(message)
        self._passed.add(database)


PROOFS: dict[str, OutboxProof] = {}
"""By the URLs of their servers."""
RELAYS: set[object] = set()
"""Those of this process. They take the entries that its server cannot."""


def proof_of(settings: Settings) -> OutboxProof | None:
    return None if RELAYS else PROOFS.get(settings.servers[0].url)
