"""Tells the server which handler makes a call, so that an erasure can follow that link."""

from collections.abc import Callable
from contextvars import ContextVar

STARTER: ContextVar[tuple[str, Callable[[], bool]] | None] = ContextVar(
    "baton_starter", default=None
)
"""The id of a handler's job or of a step's run, or `batch:` and the id of a job of a batch, and
whether that handler is still running."""


def started_by() -> str | None:
    """None after the handler's end: a task that it has left behind may work for other customers."""
    starter = STARTER.get()
    return starter[0] if starter and starter[1]() else None
