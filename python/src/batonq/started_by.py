"""Tells the server which handler makes a call, so that an erasure can follow that link."""

from collections.abc import Callable
from contextvars import ContextVar

STARTER: ContextVar[tuple[str, Callable[[], bool]] | None] = ContextVar(
    "baton_starter", default=None
)
"""The current caller's id, and a function that tells whether it is still running.

The id is that of a handler's job or of a step's run, or for a batch, `batch:` and the id of one of
its jobs.
"""


def started_by() -> str | None:
    """Returns the caller's id. None once it has ended: leftover tasks may serve other customers."""
    starter = STARTER.get()
    return starter[0] if starter and starter[1]() else None
