"""All of `batonq.outbox`. An outbox that is given no client has the current defaults."""

from .. import outbox
from ..outbox import OUTBOX_SQL, Relay
from ._clients import default_client

__all__ = ["OUTBOX_SQL", "AsyncOutbox", "Outbox", "Relay"]


class Outbox(outbox.Outbox):
    _default_client = staticmethod(default_client)


class AsyncOutbox(outbox.AsyncOutbox):
    _default_client = staticmethod(default_client)
