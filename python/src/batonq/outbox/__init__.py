"""The transactional outbox: a job is created if and only if your transaction commits."""

from .handles import AsyncOutboxHandle, OutboxHandle
from .postgres import OUTBOX_SQL
from .relay import Relay
from .writer import AsyncOutbox, Outbox

__all__ = ["OUTBOX_SQL", "AsyncOutbox", "AsyncOutboxHandle", "Outbox", "OutboxHandle", "Relay"]
