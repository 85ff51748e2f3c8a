"""The server's side of docs/protocol.md for one run, in memory and on a clock that tests move."""

import json
import math
from collections.abc import Awaitable, Callable, Iterable, Sequence
from datetime import datetime
from typing import Any

from ..functions.core.history import SECOND_STOP, STOP, History, Recorded
from ..functions.core.step import OUTGOING
from ..gen import wire
from ..job_error import job_error
from ..marks import read_marked
from .step_effects import plan_compensations

#: Runs a called task or workflow, or simulates another run. Returns the final record's fields.
Callee = Callable[[wire.StepRecord, Any], Awaitable[dict[str, Any]]]


class MemoryHistory:
    """The history of one run. Rate limits and the backoff after a failed attempt take no time."""

    def __init__(self, now_ms: int, call: Callee) -> None:
        self.now_ms = now_ms
        self.history = History()
        self.records: list[wire.StepRecord] = []
        self.published: dict[str, bytes] = {}
        #: The replies, by the arrival number of their message.
        self.replies: dict[int, bytes] = {}
        self._call = call
        self._signals: list[wire.ReturnedSignal] = []
        self._signal_count = 0
        #: The limits of the steps that have or want permits, in the order of their arrival.
        self._claims: dict[str, list[dict[str, Any]]] = {}

    @property
    def waits(self) -> list[Recorded]:
        return [step for step in self.history.steps.values() if step.state == "waiting"]

    @property
    def next_due_ms(self) -> float:
        return min(map(_due_of, self.waits), default=math.inf)

    async def checkpoint(
        self, known: int, sent: Sequence[wire.NewStepRecord], request: wire.PlanRequest | None
    ) -> wire.CheckpointAck:
        for new in sent:
            await self._take(new)
        self.end_ready_waits()
        plan = plan_compensations(self.history, is_kept=request.is_kept) if request else ()
        return wire.CheckpointAck(
            revision=len(self.records), records=self.records[known:], plan=plan
        )

    def append(self, base: wire.StepRecord | None = None, **fields: Any) -> None:
        record = wire.StepRecord()
        record.MergeFrom(base or record)
        record.MergeFrom(wire.StepRecord(number=len(self.records) + 1, at_ms=self.now_ms, **fields))
        if self.history.of(record.name).is_final:
            return
        self.records.append(record)
        self.history.add(record)
        if record.kind == "publish" and record.state == "succeeded":
            self.published[record.target] = record.output
        if record.kind == "reply" and record.state == "succeeded":
            self.replies.setdefault(record.arrival, record.output)
        if self.history.of(record.name).is_final:
            self._claims.pop(record.name, None)

    def end(self, wait: Recorded, state: str, **fields: Any) -> None:
        self.append(name=wait.name, kind=wait.kind, attempts=wait.attempts, state=state, **fields)

    def signal(self, name: str, payload: bytes) -> int:
        """Delivers or buffers a signal, and returns its arrival number."""
        self._signal_count += 1
        self._signals.append(
            wire.ReturnedSignal(name=name, payload=payload, arrival=self._signal_count)
        )
        self.end_ready_waits()
        return self._signal_count

    def stop(self, code: str, message: str) -> None:
        name = SECOND_STOP if STOP in self.history.steps else STOP
        self.append(name=name, kind="stop", state="succeeded", error=job_error(code, message))

    def begin_again(self, unread: Iterable[str]) -> None:
        """Starts a new generation. Signals that the `unread` waits received are buffered again."""
        for wait in map(self.history.of, unread):
            if payload := wait.last.output:
                name, arrival = wait.first.target, wait.arrival
                self._signals.append(
                    wire.ReturnedSignal(name=name, payload=payload, arrival=arrival)
                )
        self.history, self.records, self._claims = History(), [], {}

    def end_ready_waits(self) -> None:
        for signal in sorted(self._signals, key=lambda one: one.arrival):
            for wait in self.waits:
                if wait.kind == "signal" and wait.first.target == signal.name:
                    self.end(wait, "succeeded", output=signal.payload, arrival=signal.arrival)
                    self._signals.remove(signal)
                    break
        for wait in sorted(self.waits, key=_due_of):
            if not self._has_permits(wait.name) and _due_of(wait) > self.now_ms:
                continue
            if wait.kind in ("step", "sleep"):
                self.end(wait, "due" if wait.kind == "step" else "succeeded")
            else:
                message = f"Timed out waiting for {wait.name}."
                self.end(wait, "failed", error=job_error("signal_timed_out", message))

    async def _take(self, new: wire.NewStepRecord) -> None:
        record = new.record
        self._signals += new.returned
        if new.HasField("release"):
            self._claims.pop(record.name, None)
        elif new.limits:
            self._claims[record.name] = json.loads(new.limits)
            if self._has_permits(record.name):
                self.append(record, state="running", attempts=record.attempts + 1)
            else:
                self.append(record, waits_for="a limit")
        elif not new.request:
            self.append(record)
        else:
            request = read_marked(new.request)
            self.append(record, due_ms=record.due_ms or self._deadline_of(record, request))
            if record.kind in ("task", "workflow", *OUTGOING):
                given = request.get("input", request.get("payload"))
                self.append(record, **await self._call(record, given))

    def _deadline_of(self, record: wire.StepRecord, request: dict[str, Any]) -> int | None:
        wait = request.get("wait", {})
        if "until" in wait:
            return round(datetime.fromisoformat(wait["until"][:-1] + "+00:00").timestamp() * 1000)
        for_ms = wait.get("forMs", request.get("approval", {}).get("timeoutMs"))
        return None if for_ms is None else self.now_ms + (0 if record.error.code else for_ms)

    def _has_permits(self, name: str) -> bool:
        """Whether the step has asked for permits, and the earlier steps leave enough of them."""
        taken: dict[object, int] = {}
        for other, limits in self._claims.items():
            is_free = True
            for limit in limits:
                key = (limit.get("name"), limit.get("key"))
                before = taken.get(key, 0)
                taken[key] = before + limit.get("permits", 1)
                is_free &= not before or taken[key] <= limit.get("count", math.inf)
            if other == name:
                return is_free
        return False


def _due_of(wait: Recorded) -> float:
    return wait.last.due_ms if wait.last.HasField("due_ms") else math.inf
