"""Another name for `batonq.outbox`."""

from ..outbox import OUTBOX_SQL, AsyncOutbox, Outbox, Relay

__all__ = ["OUTBOX_SQL", "AsyncOutbox", "Outbox", "Relay"]
