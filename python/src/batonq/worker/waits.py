"""Detects a deadlock in which all slots are held by handlers that wait for other jobs."""

import logging
import threading
from collections import Counter
from collections.abc import Callable

from ..client.explanation import AwaitedJob, WaitReason
from ..errors import BatonError
from ..pipe import now
from ..warn_once import warn_once

POLL_INTERVAL_S = 2
_WARNING_S = 10
_ADVICE = "call it from a @durable function, or give it a queue and a worker of its own"
_logger = logging.getLogger("batonq.worker")


class Waits:
    """Tracks the waiting attempts of a worker, by their serial numbers. It is thread-safe."""

    def __init__(
        self, is_full: Callable[[list[int]], bool], serves: Callable[[str, str], bool]
    ) -> None:
        """`is_full(serials)`: those attempts use all slots. `serves(task, queue)`: it runs here."""
        self._is_full = is_full
        self._serves = serves
        self._lock = threading.RLock()
        self._counts: Counter[int] = Counter()
        self._stuck_until: dict[int, float] = {}
        self._subject = ""
        self._changed_at, self._is_logged = now(), False

    def note(self, serial: int, subject: str, change: int) -> None:
        with self._lock:
            self._counts[serial] += change
            self._subject, self._changed_at, self._is_logged = subject, now(), False
            if self._counts[serial] <= 0:
                self.forget(serial)

    def forget(self, serial: int) -> None:
        if not self._counts:
            return
        with self._lock:
            self._counts.pop(serial, None)
            self._stuck_until.pop(serial, None)

    def log_if_stuck(self) -> None:
        """Logs if all slots wait. It raises no error, since other workers may run those jobs."""
        with self._lock:
            is_due = not self._is_logged and now() > self._changed_at + _WARNING_S
            if is_due and self._is_full(list(self._counts)):
                self._is_logged = True
                _logger.error(
                    "All slots of this worker wait for other work, such as %s. "
                    "If that needs one of them, this is a deadlock; %s.",
                    *(self._subject, _ADVICE),
                )

    def check(self, serial: int, awaited: AwaitedJob) -> None:
        """Raises `deadlock` in the handler whose wait completes a deadlock, to free its slot."""
        is_alone = any(map(_fills_only_worker, awaited.holds))
        if not is_alone or not self._serves(awaited.task, awaited.queue):
            return
        with self._lock:
            self._stuck_until[serial] = now() + 2 * POLL_INTERVAL_S
            if self._is_full([one for one, until in self._stuck_until.items() if now() < until]):
                self._stuck_until.clear()
                raise BatonError(
                    "deadlock",
                    f"job {awaited.id} ({awaited.task}) cannot start: all slots of its only worker "
                    f"wait for such jobs; {_ADVICE}",
                    {"jobId": awaited.id},
                )


class JobWaits:
    """The `Waiter` of one attempt."""

    poll_interval_s: float = POLL_INTERVAL_S

    def __init__(
        self, serial: int, note: Callable[[int, str, int], object], waits: Waits | None
    ) -> None:
        self._serial = serial
        self._note = note
        self._waits = waits

    def note(self, subject: str, change: int) -> None:
        self._note(self._serial, subject, change)

    def check(self, awaited: AwaitedJob) -> None:
        if any(hold.kind == "limit_reached" for hold in awaited.holds):
            warn_once(
                f"A handler waits for a job of {awaited.task}, which waits for a limit. "
                f"If the handler holds the permit, this is a deadlock; {_ADVICE}."
            )
        # A job that needs several slots can be stuck while some are free, which `Waits` does not
        # detect.
        if any(map(_lacks_several_slots, awaited.holds)):
            warn_once(
                f"A handler waits for a job of {awaited.task}, which needs several slots. "
                f"If the handler holds one of them, this is a deadlock; {_ADVICE}."
            )
        if self._waits:
            self._waits.check(self._serial, awaited)


def _fills_only_worker(hold: WaitReason) -> bool:
    slots = hold.slots
    return slots is not None and (slots.worker_count, slots.needed, slots.free_max) == (1, 1, 0)


def _lacks_several_slots(hold: WaitReason) -> bool:
    return hold.slots is not None and hold.slots.needed > max(1, hold.slots.free_max)
