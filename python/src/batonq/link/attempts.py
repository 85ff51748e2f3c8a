"""The attempts that a worker holds: which wait, which run, which must stop, and how each ended."""

import itertools
import logging
import math
from collections import deque
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from functools import partial
from typing import Literal

from ..gen import wire
from ..loop_state import BEGIN_S_MAX, NO_ATTEMPT
from ..pipe import Pipe, now
from ..worker.outcome import OVERDUE_S_MAX, TIMEOUTS, outcome_of_stop
from .lease import Lease
from .outcomes import Fence
from .outgoing import Outgoing
from .parent import Parent
from .slots import Granted, Slots

STOP_GRACE_S = 0.5
TRANSFER_S_MAX = 300
_BEGIN_MARGIN_S = 0.1
_LATE_DELAY_MS = 100
"""The worker's estimate of a deadline is a little early. If the server disagrees, this delay keeps
the job from going back and forth at full speed."""


@dataclass(slots=True, eq=False)
class Held:
    job: wire.LeasedJob
    fence: Fence
    serial: int
    """Identifies the attempt on the pipe. A fence would not: it can repeat after a restore."""
    phase: Literal["waiting", "running", "reported"] = "waiting"
    started_at: float = 0
    deadline_at: float = math.inf
    stop: tuple[str, str] | None = None
    """The reason and the message of the first stop that the attempt has received."""
    transfer_ends_at: float = -math.inf
    """When its last transfer of values or final chunks ended. Infinite during a transfer."""
    has_returned: bool = False
    holds_permits: bool = False
    is_overdue: bool = False
    """Its handler has outlived the grace period, and keeps its permits."""
    was_shielded: bool = False
    outlasts_lease: bool = False
    """Its handler keeps running after the lease expires, so a drain waits for it in an outage."""
    is_lost: bool = False
    """Its outcome is `lost`. That need not be delivered: a server infers it when the lease ends."""
    batch: "Batch | None" = None
    is_lingering: bool = False
    """Its grace period is over, but the handler of its batch still runs for other items."""
    is_interrupted: bool = False


@dataclass(slots=True, eq=False)
class Batch:
    first: Held
    """The item under whose serial the whole batch holds its slots."""
    items: dict[int, Held]
    """The items that have not ended, by serial."""


class Attempts:
    def __init__(
        self, pipe: Pipe, parent: Parent, outgoing: Outgoing, lease: Lease, hello: wire.Hello
    ) -> None:
        self.by_job: dict[str, Held] = {}
        self.running: dict[int, Held] = {}
        self.is_taking = True
        self.is_paused = False
        """No jobs are accepted, because the worker is blocked or its application may soon stop."""
        self.before_start: Callable[[list[Held]], None] | None = None
        """Called with the waiting attempts, before any of them gets a slot."""
        self._pipe = pipe
        self._parent = parent
        self._outgoing = outgoing
        self._lease = lease
        self.slots = Slots(hello)
        self._grace_ends: dict[Held, float] = {}
        self._starting: deque[Held] = deque()
        self._shielded: set[int] = set()
        self._serials = itertools.count()

    def claim(self, hello: wire.Hello) -> None:
        # Each secret is listed once, or thousands of prefetched jobs would overfill the hello.
        jobs = (held.job for held in self.by_job.values())
        secrets = {(one.name, one.value): one for job in jobs for one in job.secrets.secrets}
        if secrets:
            hello.held_secrets.secrets.extend(secrets.values())
        for held in self.by_job.values():
            job_id, attempt = held.fence
            hello.held.append(wire.HeldAttempt(job_id=job_id, attempt=attempt))
            if held.phase == "running":
                since = max(held.started_at, held.transfer_ends_at)
                hello.held[-1].running_ms = round(max(0, now() - since) * 1_000)
                if since == math.inf:
                    self.transfer(held, True)

    def accept(self, jobs: Iterable[wire.LeasedJob], contact_at: float) -> None:
        """Accepts the jobs of one server message. Their deadlines count from `contact_at`."""
        is_wanted = self.is_taking and not self.is_paused
        batches: dict[str, Batch] = {}
        for held in filter(None, map(self._hold, jobs)):
            if held.job.HasField("deadline_ms"):
                held.deadline_at = contact_at + held.job.deadline_ms / 1_000
            if batch_id := held.job.batch_id:
                held.batch = batches.setdefault(batch_id, Batch(held, {}))
                held.batch.items[held.serial] = held
            else:
                self._request(held, partial(self._start, held), is_wanted)
        for batch in batches.values():
            self._request(batch.first, partial(self._start_batch, batch), is_wanted)

    def _hold(self, job: wire.LeasedJob) -> Held | None:
        job_id, attempt = fence = job.job_id, job.attempt
        if known := self.by_job.get(job_id):
            if known.job.attempt >= attempt:
                return None
            self._disown(known, f"attempt {attempt} of the job has arrived")
        held = self.by_job[job_id] = Held(job, fence, next(self._serials))
        return held

    def _request(self, held: Held, granted: Granted, is_wanted: bool) -> None:
        if is_wanted and self.slots.has_room(count := held.job.slots or 1):
            self.slots.request(held.serial, count, granted)
        else:
            granted(False)

    def fill(self) -> None:
        if self.before_start:
            self.before_start(self._waiting())
        if self._lease.is_valid and not self._outgoing.outcomes.is_full:
            self.slots.fill()

    def _start(self, held: Held, has_slot: bool) -> None:
        if not has_slot:
            return self._give_back(held)
        if held.batch is None and now() >= held.deadline_at:
            return self._give_back_late(held)
        held.phase, held.started_at = "running", now()
        self.running[held.serial] = held
        self._starting.append(held)
        begin_by = min(held.started_at + BEGIN_S_MAX, held.deadline_at)
        self._pipe.send("start", held.serial, held.job.SerializeToString(), begin_by)

    def _start_batch(self, batch: Batch, has_slot: bool) -> None:
        items = list(batch.items.values())
        # If one item is past its deadline, all are returned. Otherwise the later items of an
        # ordered key could overtake it.
        deadline_at = min((held.deadline_at for held in items), default=math.inf)
        if now() >= deadline_at:
            for held in items:
                self._give_back_late(held)
            return
        if has_slot:
            self._pipe.send("batch", list(batch.items))
        # One item's error or result can contain another item's secret, so each item gets all
        # secrets.
        secrets = {one.value: one.name for held in items for one in held.job.secrets.secrets}
        shared = [wire.JobSecret(name=name, value=value) for value, name in secrets.items()]
        for held in items:
            if shared:
                held.job.secrets.CopyFrom(wire.JobSecrets(secrets=shared))
            held.deadline_at = deadline_at
            self._start(held, has_slot)

    def unbegun(self) -> list[Held]:
        """Returns the attempts that the worker has not begun in time, and so will decline."""
        missed, starting = [], self._starting
        while starting and now() > starting[0].started_at + BEGIN_S_MAX + _BEGIN_MARGIN_S:
            held = starting.popleft()
            if held.serial > self._parent.loop.begun and held.serial in self.running:
                missed.append(held)
        while starting and starting[0].serial <= self._parent.loop.begun:
            starting.popleft()
        return missed

    def pause(self, unbegun: Iterable[Held]) -> None:
        """Stops accepting jobs, and gives `unbegun` and all waiting jobs back as unstarted."""
        self.is_paused = True
        for held in (*self._waiting(), *unbegun):
            held.phase = "waiting"
            self._give_back(held)

    def shield_neighbours(self) -> None:
        """While one handler blocks the loop, suspends the timeouts of the other attempts.

        Their timeouts restart afterwards. Each attempt is shielded only once, or none would time
        out on a loop that is often blocked.
        """
        blocker = self._parent.loop.blocker
        for serial in self._shielded & {blocker} if blocker != NO_ATTEMPT else set(self._shielded):
            self._shielded.remove(serial)
            if held := self.running.get(serial):
                self.transfer(held, False)
        for held in self.running.values() if blocker != NO_ATTEMPT else ():
            if held.serial != blocker and not held.was_shielded:
                held.was_shielded = True
                self._shielded.add(held.serial)
                self.transfer(held, True)

    def report(self, held: Held, outcome: wire.Outcome) -> None:
        outcome.job_id, outcome.attempt = held.fence
        if held.phase == "running":
            outcome.duration_ms = round((now() - held.started_at) * 1_000)
        self._release(held)
        held.phase, held.is_lost = "reported", outcome.kind == "lost"
        self._outgoing.outcomes.add(outcome)
        self._outgoing.changed.set()

    def acknowledge(self, ack: wire.OutcomesAck) -> None:
        stale = {ref.job_id for ref in ack.stale}
        for outcome in self._outgoing.outcomes.acknowledge(ack):
            held = self._find(outcome)
            if held is None or held.phase in ("waiting", "running"):
                continue
            del self.by_job[outcome.job_id]
            if stale and outcome.job_id in stale:
                self._warn(held, "the server rejected the outcome with stale_lease")
        self._outgoing.changed.set()

    def transfer(self, held: Held, is_under_way: bool) -> None:
        held.transfer_ends_at = math.inf if is_under_way else now()
        self._outgoing.report(held.fence, wire.ProgressReport(is_transferring=is_under_way))

    def stop(self, order: wire.StopAttempt) -> None:
        held = self._find(order)
        if held is None or held.phase not in ("waiting", "running"):
            return
        if order.reason != "cancelled" and order.reason not in TIMEOUTS:
            if held.phase == "running" and held.job.is_at_most_once:
                # Report an outcome instead of forgetting the attempt. If the server dies before its
                # commit, the next server would resend a forgotten attempt, and it would run twice.
                self.give_up(held, "lease_lost", order.message)
            else:
                self._disown(held, order.message)
        elif held.phase == "waiting" and order.reason in TIMEOUTS[:2] and not self._lease.is_valid:
            # A job that has only waited for a lease has not used its time.
            self._give_back(held)
        elif held.phase == "waiting" and held.job.is_at_most_once:
            # Return the job as unstarted, since any other outcome would leave it in doubt. The
            # server ends a returned job that is cancelled or past its deadline.
            self._give_back(held)
        elif held.phase == "waiting":
            self.report(held, outcome_of_stop(order.reason, order.message))
        elif held.is_overdue or held.is_lingering:
            # A repeated stop means a new connection, so report again that the handler is overdue.
            self._outgoing.report(held.fence, wire.ProgressReport(is_overdue=True))
        elif held.stop is None:
            held.holds_permits = order.holds_permits
            self._ask_to_stop(held, order.reason, order.message, order.grace_ms / 1_000)

    def disown(self, stale: Iterable[wire.AttemptRef]) -> None:
        for held in filter(None, map(self._find, stale)):
            self._disown(held, "the server has reassigned it")

    def drain(self) -> None:
        self.is_taking = False
        self.give_back_waiting()

    def give_back_waiting(self) -> None:
        for held in self._waiting():
            self._give_back(held)

    def stop_all(self) -> None:
        for held in self.running.values():
            held.holds_permits = False
            self._ask_to_stop(held, "worker_stopped", "the worker was stopped", STOP_GRACE_S)

    def give_up(self, held: Held, reason: str, message: str, *, is_late: bool = False) -> None:
        """Ends an attempt without waiting for its handler. `is_late`: its grace period is over."""
        message += self._parent.blockage()
        self._abandon(held, message, reason)
        outcome = outcome_of_stop(reason, message)
        if is_late:
            outcome.is_abandoned = True
        self.report(held, outcome)

    def end_grace_periods(self) -> None:
        """Acts on grace periods that are over. A transfer or a pending checkpoint extends them."""
        for held, ends_at in list(self._grace_ends.items()):
            if now() < ends_at or held.stop is None or held.serial > self._parent.loop.begun:
                continue
            if held.fence in self._outgoing.checkpoints.pending and held.transfer_ends_at < now():
                self.transfer(held, False)
            if now() < min(held.transfer_ends_at + STOP_GRACE_S, ends_at + TRANSFER_S_MAX):
                continue
            if held.batch and self._is_needed(held.batch):
                if not held.is_lingering:
                    self._outgoing.report(held.fence, wire.ProgressReport(is_overdue=True))
                held.is_lingering = True
            elif held.holds_permits and not held.is_overdue:
                self._keep_overdue(held)
            elif held.batch and not held.is_interrupted:
                # The worker then sends the outcome that the handler may have given.
                held.is_interrupted, self._grace_ends[held] = True, now() + STOP_GRACE_S
                self._pipe.send("interrupt", held.serial)
            else:
                reason, message = held.stop
                self.give_up(
                    held, reason, f"{message} (the handler did not end in time)", is_late=True
                )

    def _is_needed(self, batch: Batch) -> bool:
        """Whether an item still needs the handler. The server ends stopped items after an hour."""
        return any(
            not (held.is_interrupted or held.is_overdue)
            and self._grace_ends.get(held, math.inf) > now() + _BEGIN_MARGIN_S
            for held in batch.items.values()
        )

    def _keep_overdue(self, held: Held) -> None:
        """Keeps a stopped attempt open, or the next job would get its permits while it runs."""
        held.is_overdue, self._grace_ends[held] = True, now() + OVERDUE_S_MAX
        self._warn(
            held, "it did not stop in time, and keeps its permits until it has, for up to 1 h"
        )
        self._outgoing.report(held.fence, wire.ProgressReport(is_overdue=True))
        self._pipe.send("interrupt", held.serial)

    def _ask_to_stop(self, held: Held, reason: str, message: str, grace_s: float) -> None:
        held.stop = held.stop or (reason, message)
        self._grace_ends[held] = min(self._grace_ends.get(held, math.inf), now() + grace_s)
        self._pipe.send("stop", held.serial, reason, message, held.holds_permits)

    def _give_back(self, held: Held) -> None:
        self.report(held, wire.Outcome(kind="snoozed", delay_ms=0, is_unstarted=True))

    def _give_back_late(self, held: Held) -> None:
        """Gives back a job whose deadline has passed here. The server then ends the job."""
        self.report(held, wire.Outcome(kind="snoozed", delay_ms=_LATE_DELAY_MS))

    def _disown(self, held: Held, message: str) -> None:
        self._abandon(held, message)
        self._release(held)
        del self.by_job[held.job.job_id]

    def _abandon(self, held: Held, message: str, reason: str = "lease_lost") -> None:
        self._warn(held, f"abandoned: {message}")
        self._pipe.send("abandon", held.serial, message, reason)
        self._outgoing.checkpoints.drop(held.fence)
        self._outgoing.appends.drop(held.fence)

    def _release(self, held: Held) -> None:
        if held.batch is None:
            self.slots.release(held.serial)
        elif held.batch.items.pop(held.serial, None) and not held.batch.items:
            self.slots.release(held.batch.first.serial)
        self.running.pop(held.serial, None)
        self._grace_ends.pop(held, None)

    def _waiting(self) -> list[Held]:
        return [held for held in self.by_job.values() if held.phase == "waiting"]

    def _find(self, ref: wire.AttemptRef | wire.StopAttempt | wire.Outcome) -> Held | None:
        held = self.by_job.get(ref.job_id)
        return held if held is not None and held.fence[1] == ref.attempt else None

    def _warn(self, held: Held, text: str) -> None:
        job = held.job
        self._pipe.send("say", logging.WARNING, f"{job.task} {job.job_id} #{job.attempt}: {text}")
