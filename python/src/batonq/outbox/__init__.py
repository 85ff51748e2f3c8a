"""The transactional outbox: a job is created if and only if your transaction commits."""

from .postgres import OUTBOX_SQL
from .relay import Relay
from .writer import AsyncOutbox, Outbox

__all__ = ["OUTBOX_SQL", "AsyncOutbox", "Outbox", "Relay"]
