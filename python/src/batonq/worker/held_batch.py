"""A batch in a worker. Each item is an attempt that joins it, and waits for its outcome."""

import asyncio
import inspect
import logging
from collections.abc import Awaitable, Iterable
from concurrent.futures import Future
from functools import cached_property, partial
from itertools import dropwhile
from types import TracebackType
from typing import Any, NoReturn

from ..batch import BatchItem, call_handler
from ..client.follow_ups import BatchFollowUps
from ..context import JobContext
from ..errors import Snooze, refuse
from ..gen import wire
from ..tasks import Task
from .attempt import Attempt
from .chunks import StreamWriter
from .handler import arguments_of, call_function, result_json
from .job_log import JobLogger

_LACKS_KEY = (
    "the job runs alone: its batch key is missing, or inside a large or encrypted value; "
    "take the key from a tag"
)


class _Whole(Attempt):
    """The `current_job()` of a batch handler. Its `info` is that of the first item."""

    def __init__(self, items: list[Attempt]) -> None:
        first = items[0]
        super().__init__(first.host, first.serial, first.job, first.outlasts_lease)
        self.items = items
        for item in items:
            item.under_way = self.under_way
            item.listeners.append(self._note_stop)

    def is_running(self) -> bool:
        return any(item.is_running() for item in self.items)

    def _note_stop(self, _: object) -> None:
        if self.items and all(item.stop_reason for item in reversed(self.items)):
            self.is_void = any(item.is_void for item in self.items)
            self.stop(*self.items[0].stop_order, any(item.holds_permits for item in self.items))

    @property
    def idempotency_key(self) -> str:
        refuse("a batch has no idempotency key; use item.job.idempotency_key")

    @cached_property
    def _follow_ups(self) -> BatchFollowUps:
        return BatchFollowUps("")

    @property
    def _started_by(self) -> str:
        return f"batch:{self.job.job_id}"

    def report_usage(self, units: float, *, limit: str = "") -> None:
        refuse("a batch has no permits of its own; use item.job.report_usage(units)")

    def stream(self, name: str) -> StreamWriter:
        refuse("a batch has no streams; use item.job.stream(name)")

    def _exchange_checkpoint(self, text: bytes, *, is_blocking: bool) -> Future[bytes]:
        refuse("a batch has no checkpoint; use that of item.job")

    async def _transact(self, *_given: Any, **_options: Any) -> NoReturn:
        refuse("a batch has no transactions; use item.job.transaction(...)")

    @cached_property
    def log(self) -> logging.Logger:
        return JobLogger(self._send_line)

    def _send_line(self, line: bytes) -> None:
        for item in self.items:
            self.host.pipe.send("log", item.serial, line)

    def progress(self, value: object) -> None:
        for item in self.items:
            item.progress(value)

    def heartbeat(self) -> None:
        for item in self.items:
            item.heartbeat()


class HeldBatch:
    """The handler is called when every item has joined or ended."""

    _call: asyncio.Task[None] | None = None
    _whole: _Whole | None = None
    _raised: BaseException | None = None
    _traceback: TracebackType | None = None
    _has_returned = _has_committed = False

    def __init__(self, serials: Iterable[int]) -> None:
        self._live = set(serials)
        self._serials = sorted(self._live)
        self._awaited = set(self._live)
        self._is_complete = asyncio.Event()
        self._joined: dict[Attempt, asyncio.Event] = {}
        self._items: dict[Attempt, BatchItem] = {}
        self._sharing: set[Attempt] = set()

    async def join(self, task: Task[..., Any], attempt: Attempt) -> bytes | None:
        """Runs as one item's handler: waits for the whole batch, and returns the item's result."""
        if attempt.job.lacks_batch_key:
            attempt.log.warning(_LACKS_KEY)
        attempt.fatal = [*task._fatal, *attempt.host.fatal]
        attempt.interrupters.append(partial(self._interrupt, attempt))
        decided = self._joined[attempt] = asyncio.Event()
        self._call = self._call or asyncio.create_task(self._run(task))
        self._arrive(attempt.serial)
        await decided.wait()
        item = self._settled(attempt) or BatchItem(None)
        is_alone = self._whole is None or len(self._whole.items) == 1
        if self._raised is not None and not item.has_outcome and not is_alone:
            self._sharing.add(attempt)
        # Each item that raises the error would add its frames to those of the others.
        raised = None if self._raised is None else self._raised.with_traceback(self._traceback)
        result: bytes | None = item._result(raised)
        return result

    def leave(self, serial: int) -> None:
        """Notes that an item has ended. When the last item has ended, the handler is abandoned."""
        self._arrive(serial)
        self._live.discard(serial)
        if self._call and not self._live:
            self._call.cancel()

    def judge(self, attempt: Attempt, outcome: wire.Outcome) -> None:
        """Retries an item after an error of the whole batch: even `Fatal` may concern another."""
        if attempt in self._sharing and not attempt.stop_reason and outcome.kind != "snoozed":
            outcome.kind, outcome.is_shared = "retry", True
        elif outcome.kind == "timed_out":
            # Only `FailureLog` needs this flag. The server knows that the timeout is shared.
            outcome.is_shared = len(self._serials) > 1

    def _settled(self, attempt: Attempt) -> BatchItem | None:
        """Returns the item, or None if it has succeeded but `around` can still roll that back."""
        item = self._items.get(attempt)
        if item is None or not item._has_succeeded or self._has_committed:
            return item
        rolls_back = any(getattr(one, "rolls_back", False) for one in attempt.host.around)
        return None if rolls_back else item

    def _arrive(self, serial: int) -> None:
        self._awaited.discard(serial)
        if not self._awaited:
            self._is_complete.set()

    def _interrupt(self, attempt: Attempt) -> None:
        """Interrupts the handler after the grace periods. An outcome that the item has is kept."""
        item = self._settled(attempt)
        if item and item.has_outcome and not attempt.holds_permits and not attempt.is_void:
            self._joined[attempt].set()
        if self._whole:
            self._whole.interrupt()

    async def _run(self, task: Task[..., Any]) -> None:
        try:
            await self._is_complete.wait()
            whole = self._whole = _Whole(sorted(self._joined, key=lambda one: one.serial))
            await call_function(task, whole, partial(self._begin, task, whole))
            self._has_committed = True
        except BaseException as error:
            self._raised, self._traceback = error, error.__traceback__
            # The handler has returned, so `around` has failed, perhaps in its commit. Discard the
            # outcomes that the handler has given.
            if self._has_returned:
                self._items.clear()
        for decided in self._joined.values():
            decided.set()

    def _begin(self, task: Task[..., Any], whole: _Whole) -> Awaitable[None] | None:
        for attempt in whole.items:
            item = self._items[attempt] = item_of(task, attempt, attempt.job)
            if attempt.stop_reason and not item.has_outcome:
                item.fail(attempt.stop_reason)
        self._cut_at_gap()
        whole.items = [one for one in whole.items if not self._items[one].has_outcome]
        items = [self._items[one] for one in whole.items]
        value = call_handler(task._batch_handler, items) if items and task._batch_handler else None
        if inspect.isawaitable(value):
            return self._finish(value)
        self._has_returned = True
        return None

    def _cut_at_gap(self) -> None:
        """Snoozes the ordered items after a missing item, which they would otherwise overtake."""
        ready = {one.serial: one for one, item in self._items.items() if not item.has_outcome}
        for serial in dropwhile(ready.__contains__, self._serials):
            if serial in ready and ready[serial].job.follows_item:
                self._items[ready[serial]].fail(Snooze(0))

    async def _finish(self, running: Awaitable[object]) -> None:
        await running
        self._has_returned = True


def item_of(task: Task[..., Any], context: JobContext, job: wire.LeasedJob) -> BatchItem:
    """Builds the `BatchItem` of a job. If the input is invalid, the item is already failed."""
    item: BatchItem = BatchItem(None, context, partial(result_json, task, job))
    try:
        [item.input], _ = arguments_of(task, job)
    except Exception as error:
        item.fail(error)
    return item
