"""The messages that wait to be sent to the server, and the order in which they are sent."""

import asyncio
from collections import Counter
from collections.abc import Callable, Iterable, Iterator

from google.protobuf.message import Message

from ..gen import wire
from .outcomes import BATCH_BYTES_MAX, BATCH_MAX, Fence, OutcomeQueue

STALE = ("stale_lease", "this worker no longer holds the attempt")
_LOG_BYTES_MAX = 32 * 1024 * 1024
_LOG_LINE_BYTES = 500
"""The approximate memory overhead of a buffered log line, in addition to its text."""


class Requests[Request: (wire.Checkpoint, wire.StreamAppend)]:
    """Checkpoints by fence, or appends by writer. Each is sent again until it is acknowledged."""

    def __init__(self) -> None:
        self.pending: dict[object, tuple[Request, Callable[[object], None]]] = {}
        self.unsent: dict[object, Request] = {}

    def add(self, key: object, request: Request, reply: Callable[[object], None]) -> None:
        self.pending[key] = request, reply
        self.unsent[key] = request

    def take(self) -> list[Request]:
        unsent, self.unsent = self.unsent, {}
        return list(unsent.values())

    def acknowledge(self, key: object, ack: Message) -> None:
        if key in self.pending:
            self.pending.pop(key)[1](ack.SerializeToString())

    def restart(self) -> None:
        self.unsent = {key: request for key, (request, _) in self.pending.items()}

    def drop(self, fence: Fence) -> None:
        for key, (request, _) in list(self.pending.items()):
            if (request.job_id, request.attempt) == fence:
                self.pending.pop(key)[1](STALE)
                self.unsent.pop(key, None)


class Outgoing:
    def __init__(self, lent_slots: Callable[[], int | None]) -> None:
        self._lent_slots = lent_slots
        self.changed = asyncio.Event()
        self.outcomes = OutcomeQueue()
        self.checkpoints = Requests[wire.Checkpoint]()
        self.appends = Requests[wire.StreamAppend]()
        self.wake_ups: list[wire.WakeUp] = []
        self._reports: dict[Fence, wire.ProgressReport] = {}
        self._logs: list[wire.LogEntry] = []
        self._log_bytes = 0
        self._dropped: Counter[Fence] = Counter()

    def report(self, fence: Fence, report: wire.ProgressReport) -> None:
        report.job_id, report.attempt = fence
        self._reports.setdefault(fence, wire.ProgressReport()).MergeFrom(report)
        self.changed.set()

    def log(self, fence: Fence, data: bytes) -> None:
        if self._log_bytes > _LOG_BYTES_MAX:
            self._dropped[fence] += 1
            return
        entry = wire.LogEntry.FromString(data)
        entry.job_id, entry.attempt = fence
        self._logs.append(entry)
        self._log_bytes += len(data) + _LOG_LINE_BYTES
        self.changed.set()

    def restart(self, welcome: wire.Welcome) -> None:
        self.outcomes.restart({(ref.job_id, ref.attempt) for ref in welcome.stale})
        self.checkpoints.restart()
        self.appends.restart()
        self.changed.set()

    def take(self) -> Iterator[wire.WorkerMessage]:
        """Yields the waiting messages.

        Logs and progress go first, because a server drops them once it has the attempt's outcome.
        """
        outcomes = self.outcomes.take()
        if self._logs:
            for entries in _batches(self._take_logs()):
                yield wire.WorkerMessage(logs=wire.LogBatch(entries=entries))
        if self._reports:
            reports, self._reports = self._reports, {}
            for some in _batches(reports.values()):
                yield wire.WorkerMessage(progress=wire.ProgressReports(reports=some))
        if self.appends.unsent:
            for appends in _batches(self.appends.take()):
                yield wire.WorkerMessage(stream_appends=wire.StreamAppends(appends=appends))
        if self.checkpoints.unsent:
            for checkpoints in _batches(self.checkpoints.take()):
                yield wire.WorkerMessage(
                    checkpoints=wire.Checkpoints(checkpoints=checkpoints),
                    lent_slots=self._lent_slots(),
                )
        if outcomes is not None:
            self.changed.set()
            yield wire.WorkerMessage(outcomes=outcomes, lent_slots=self._lent_slots())
        while self.wake_ups:
            yield wire.WorkerMessage(checkpoints=wire.Checkpoints(wake_up=self.wake_ups.pop()))

    def _take_logs(self) -> list[wire.LogEntry]:
        logs, self._logs, self._log_bytes = self._logs, [], 0
        while self._dropped:
            (job_id, attempt), count = self._dropped.popitem()
            note = wire.LogEntry(job_id=job_id, attempt=attempt, at=logs[-1].at, level="warn")
            note.message = f"{count} log lines were dropped: the worker could not send them in time"
            logs.append(note)
        return logs


def _batches[M: Message](items: Iterable[M]) -> Iterator[list[M]]:
    """Splits items into small messages, because a large message would delay the next heartbeat."""
    batch: list[M] = []
    size = 0
    for item in items:
        batch.append(item)
        size += item.ByteSize()
        if len(batch) == BATCH_MAX or size >= BATCH_BYTES_MAX / 4:
            yield batch
            batch, size = [], 0
    if batch:
        yield batch
