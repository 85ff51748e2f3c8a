"""Keeps outcomes until a server acknowledges them, and sends them again after a reconnect."""

import math
from collections import deque

from ..gen.wire import Outcome, Outcomes, OutcomesAck
from ..job_error import job_error

_MESSAGES_MAX = 48
"""A server stops reading at 64 unacknowledged messages, and heartbeats would wait behind them."""
BATCH_MAX = 1_000
BATCH_BYTES_MAX = 4 * 1024 * 1024
_WAITING_MAX = 10_000
_WAITING_BYTES_MAX = 64 * 1024 * 1024
_WINDOW_BYTES_MIN = 64 * 1024
_CUTS_MAX = 5

Fence = tuple[str, int]
_Sized = tuple[Outcome, int]


class OutcomeQueue:
    """A proxy may cut a stream at a size limit, so each break halves the bytes in flight."""

    def __init__(self) -> None:
        self._waiting: deque[_Sized] = deque()
        self._sent: dict[int, list[_Sized]] = {}
        self._sequence = 0
        self._bytes = self._sent_bytes = self._acknowledged_bytes = 0
        self._window_bytes = math.inf
        self._cut_count = 0

    @property
    def is_full(self) -> bool:
        return len(self._waiting) >= _WAITING_MAX or self._bytes >= _WAITING_BYTES_MAX

    def add(self, outcome: Outcome) -> None:
        size = outcome.ByteSize()
        self._waiting.append((outcome, size))
        self._bytes += size

    def take(self) -> Outcomes | None:
        batch: list[_Sized] = []
        batch_bytes = 0
        while self._waiting and len(batch) < BATCH_MAX and len(self._sent) < _MESSAGES_MAX:
            size = self._waiting[0][1]
            if batch and batch_bytes + size > BATCH_BYTES_MAX:
                break
            if self._sent_bytes and self._sent_bytes + size > self._window_bytes:
                break
            batch.append(self._waiting.popleft())
            batch_bytes += size
            self._sent_bytes += size
        if not batch:
            return None
        self._sequence += 1
        self._sent[self._sequence] = batch
        return Outcomes(sequence=self._sequence, outcomes=[outcome for outcome, _ in batch])

    def acknowledge(self, ack: OutcomesAck) -> list[Outcome]:
        sequences = range(ack.sequence - min(ack.earlier_count, _MESSAGES_MAX), ack.sequence + 1)
        done = [one for sequence in sequences for one in self._sent.pop(sequence, ())]
        size = sum(size for _, size in done)
        self._bytes -= size
        self._sent_bytes -= size
        self._acknowledged_bytes += size
        self._cut_count = 0
        if self._acknowledged_bytes >= 4 * BATCH_BYTES_MAX:
            self._window_bytes = math.inf
        return [outcome for outcome, _ in done]

    def restart(self, stale: set[Fence]) -> None:
        """Queues the unacknowledged outcomes again for a new stream, except the `stale` ones."""
        sent = [one for batch in self._sent.values() for one in batch]
        if self._sent_bytes > _WINDOW_BYTES_MIN:
            half = min(self._window_bytes, self._sent_bytes, BATCH_BYTES_MAX) / 2
            self._window_bytes = max(_WINDOW_BYTES_MIN, half)
            self._cut_count += len(sent) == self._sequence == 1
        if self._cut_count == _CUTS_MAX:
            sent, self._cut_count = [_undeliverable(*sent[0])], 0
        kept = (*sent, *self._waiting)
        self._waiting = deque(one for one in kept if (one[0].job_id, one[0].attempt) not in stale)
        self._bytes = sum(size for _, size in self._waiting)
        self._sent.clear()
        self._sequence = self._sent_bytes = self._acknowledged_bytes = 0


def _undeliverable(outcome: Outcome, size: int) -> _Sized:
    """Replaces an outcome that cannot be delivered by a failure. A retry would repeat the work."""
    error = job_error(
        "result_undeliverable",
        f"the handler has ended, but its result of {size} bytes did not reach a server on "
        f"{_CUTS_MAX} connections; raise the size limit of the proxy in between, or return less",
    )
    failed = Outcome(job_id=outcome.job_id, attempt=outcome.attempt, kind="failed", error=error)
    return failed, failed.ByteSize()
