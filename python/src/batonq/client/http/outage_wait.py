"""Lets the calls that a handler makes to Baton wait through an outage.

The handler itself keeps running then (ADR 35). If its call failed after the usual timeout, the job
would run again, and a child job whose response was lost would be submitted twice.
"""

from collections.abc import Callable
from contextvars import ContextVar

from ...errors import BatonError
from ...warn_once import warn_once

IS_CALLER_RUNNING: ContextVar[Callable[[], bool] | None] = ContextVar("baton_caller", default=None)
"""Tells if the calling attempt still runs. Set only for code that outlives an expired lease.

A call that outlives its attempt stops waiting, because the next attempt makes the same call.
"""


def waits_out(error: BatonError) -> bool:
    """Whether a call that would give up with this error gets another full timeout."""
    is_running = IS_CALLER_RUNNING.get()
    if is_running is None or not is_running():
        return False
    # The warning also reveals a client with a wrong address.
    warn_once(
        f"a handler's call to Baton failed with {error.code}, and is retried for up to 5 minutes"
    )
    return True
