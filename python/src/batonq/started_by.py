"""Tells the server which handler makes a call, so that an erasure can follow that link."""

from contextvars import ContextVar

STARTED_BY: ContextVar[str | None] = ContextVar("baton_started_by", default=None)
"""The id of a handler's job or of a step's run, or `batch:` and the id of a job of a batch."""
