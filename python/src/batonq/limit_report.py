"""What an attempt of a handler or step tells its limits, together with its outcome."""

import math
from threading import Lock

from .errors import refuse, shown

_lock = Lock()


class UsageReporter:
    """Adds up the units that one attempt reports."""

    usage: dict[str, float] | None = None
    """By the name of a limit, or by "" for reports without one."""

    def report_usage(self, units: float, *, limit: str = "") -> None:
        is_number = isinstance(units, int | float) and not isinstance(units, bool)
        # A provider's answer can lack the count. An error here would repeat a call that is paid
        # for, so the server warns instead.
        if not (is_number and 0 <= units < math.inf):
            units = math.nan
        if not isinstance(limit, str):
            refuse(f"limit must be the name of a limit, got {shown(limit)}")
        with _lock:
            before = self.usage or {}
            self.usage = {**before, limit: before.get(limit, 0) + units}
