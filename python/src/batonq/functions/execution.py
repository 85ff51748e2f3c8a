"""Runs a durable function for the jobs of its run: starts its steps, and commits their records.

No step starts while a record can still be delivered, so a replay starts nothing. Between two jobs
an execution is only memory: it can be dropped, or catch up with the history later.
"""

import asyncio
from itertools import islice

from ..errors import Cancelled, LeaseLost
from ..gen.wire import NewStepRecord, StepRecord
from ..job_error import job_error
from ..worker.activation import Activation
from .attempt import LIMITED_GRACE_S, Attempt
from .course import Course
from .finish import End
from .history import STOP
from .permits import RECOVERIES_MAX, permit_release, permit_request
from .step import OUTGOING, POSTS, Code, Request, Step, Value

#: The server's limits. Further waits queue here.
_WAITS_MAX = 1_000
_CHECKPOINT_RECORDS_MAX = 1_000
_CHECKPOINT_BYTES_MAX = 1024 * 1024
#: A step that runs this long is recorded as running, for the timeline.
_NOTE_S = 1.0
#: While code runs beside a wait, the history is polled: first after this time.
_POLL_S_MIN = 0.02
#: A long replay lets other jobs run after this many records.
_RECORDS_PER_TURN = 200
_MESSAGES = POSTS | OUTGOING


class Execution:
    """`activation` is its current job."""

    def __init__(self, course: Course, activation: Activation) -> None:
        self.course = course
        self.replay = course.replay
        self.activation = activation
        self._running: dict[Step, Attempt] = {}
        #: Steps that start as soon as that is recorded.
        self._announced: set[Step] = set()
        #: Records that make the server wait, until it has room for them.
        self._requests: dict[Step, NewStepRecord] = {}
        self._outbox: list[NewStepRecord] = []
        #: The compensation that has waited for late attempts of its step.
        self._cleared: Step | None = None
        self._is_paused = False
        self._loop = asyncio.get_running_loop()
        self._waiter: asyncio.Future[bool] | None = None

    async def activate(self, revision: int | None) -> End:
        """Runs the function until it ends or only waits. `revision` is of an empty history."""
        activation = self.activation
        activation.on_stop(lambda reason: self._abort(activation, reason))
        try:
            if revision is None:
                await self._exchange()
            else:
                self.replay.history.revision = revision
                self.replay.trail.use_new_names()
            return await self._drive()
        except Exception as error:
            self._abort(activation, error)
            # Permits end with this job.
            while any(attempt.has_permits for attempt in self._running.values()):
                if not await self._wait(LIMITED_GRACE_S):
                    break
            raise
        except asyncio.CancelledError:
            self._abort(activation, activation.stop_reason or LeaseLost("the job was abandoned"))
            raise

    async def probe(self) -> End:
        """Only finds out whether the code fits the history."""
        await self._exchange()
        while self._advance():
            await asyncio.sleep(0)
        mismatch = self.replay.mismatch
        return {"kind": "mismatch", "value": mismatch} if mismatch else {"kind": "fits"}

    def key_of(self, step: Step) -> str:
        """The idempotency key under which a step runs."""
        return self.course.key_of(step.spec.compensates if step.spec.is_recovery else step.name)

    def end_attempt(self, attempt: Attempt, record: NewStepRecord | None) -> None:
        """Without a record, the attempt was aborted and counts for nothing."""
        step = attempt.step
        del self._running[step]
        if attempt.has_permits:
            self._outbox.append(permit_release(step, attempt.attempt, attempt.closes_limits_ms))
        if step.spec.undo and not self.activation.has_lease:
            attempt.keep_result()
        if record is None or step.cancellation:
            self.replay.changed[step.name] = step
        if record is not None and record.request:
            self._requests[step] = record
        elif record is not None:
            self._outbox.append(record)
        self._wake(True)

    async def _drive(self) -> End:
        course, job = self.course, self.activation
        while True:
            is_held = self._is_held()
            if not is_held and self._advance():
                await asyncio.sleep(0)
                continue
            if not is_held and course.end is None:
                if self.replay.is_closed and await self._await_late_attempts():
                    continue
                # The function's own code may have taken longer than the lease.
                is_held = not job.has_lease
                if not is_held:
                    self._start_steps()
            if self._outbox:
                await self._exchange()
            elif self._running:
                await self._watch_attempts()
            elif (end := course.end) is not None:
                return end
            elif is_held:
                return {"kind": "held"}
            else:
                end = {"kind": "suspended", "revision": self.replay.history.revision}
                return {**end, "isUnwinding": True} if course.is_ending else end

    def _is_held(self) -> bool:
        job = self.activation
        return self._is_paused or job.is_draining or bool(job.stop_reason) or not job.has_lease

    def _advance(self) -> bool:
        """Returns whether there may be more to deliver."""
        return all(self.course.advance() for _ in range(_RECORDS_PER_TURN))

    async def _await_late_attempts(self) -> bool:
        for step in self.replay.changed.values():
            if step.spec.compensates and not step.spec.is_recovery and step is not self._cleared:
                self._cleared = step
                await self.course.late.result_of(self.course.key_of(step.spec.compensates))
                return True
        return False

    def _start_steps(self) -> None:
        replay, trail = self.replay, self.replay.trail
        if trail.unsent:
            for name in trail.unsent:
                marker = StepRecord(name=name, kind="step", state="succeeded", after=replay.after)
                marker.output = b"true" if trail.markers[name] else b"false"
                self._outbox.append(NewStepRecord(record=marker))
            trail.unsent.clear()
            return
        if not replay.changed and not self._requests:
            return
        # Their results may be on their way.
        sending = {one.record.name for one in self._outbox}
        local = []
        for step in list(replay.changed.values()):
            if step.spec.kind in _MESSAGES and not self.activation.supports("messages"):
                replay.reject("The function uses messages, which its server lacks. Upgrade it.")
                return
            if step.name in sending or not self.course.admits(step):
                continue
            if self._prepare(step):
                local.append(step)
            else:
                del replay.changed[step.name]
        if self._requests:
            waits = replay.history.waiting_count + sum(r.HasField("request") for r in self._outbox)
            for step in list(islice(self._requests, max(0, _WAITS_MAX - waits))):
                self._outbox.append(self._requests.pop(step))
        for step in local:
            if step.spec.undo or step.spec.compensates:
                self._announce(step)
        # First the requests: the code may tell others of them, as with the link of an approval.
        if not self._outbox:
            for step in local:
                self._run(step, replay.history.is_in_doubt(step.name))

    def _prepare(self, step: Step) -> bool:
        """Does what a step needs short of running it here, and returns whether that is left."""
        recorded, work = self.replay.history.of(step.name), step.spec.work
        if recorded.is_final:
            return False
        may_finish = step.may_finish and STOP not in self.replay.history.steps
        goes_on = may_finish or step.cleanup == "presumed"
        if step.is_passed_over or (step.cancellation and not goes_on):
            self._requests.pop(step, None)
            if step in self._running:
                self._running[step].abort(Cancelled())
            else:
                self._outbox.append(step.record("cancelled"))
        elif recorded.state == "waiting" or step in self._running or step in self._requests:
            return False
        elif isinstance(work, Request):
            record = self._requests[step] = step.record("waiting")
            record.request, record.fills_secrets = work
            if step.spec.kind == "task" or step.spec.kind in OUTGOING:
                record.idempotency_key = self.key_of(step)
        elif isinstance(work, Value) and step.spec.kind in POSTS:
            self._outbox.append(step.record("succeeded", output=work.json))
        elif isinstance(work, Code) and (work.limits or recorded.has_queued):
            # If a deployment has removed its limits, it still gives up its place in their lines.
            record = permit_request(step, work.limits or "[]", self.replay.history)
            if not self.activation.supports("step-limits"):
                record.warning = "A step with a limit waits for a server that supports it."
            # It has just left room among the waits, and must not lose that to a later step.
            if recorded.state == "due":
                self._outbox.append(record)
            else:
                self._requests[step] = record
        else:
            return True
        return False

    def _announce(self, step: Step) -> None:
        """Records the start of an effect that must be accounted for, even if this worker dies."""
        attempts = self.replay.history.of(step.name).attempts
        if attempts and not step.spec.is_recovery:
            return
        if attempts < RECOVERIES_MAX:
            self._announced.add(step)
            self._outbox.append(step.record("running", attempts=attempts + 1))
        else:
            error = job_error("lost_too_often", f"its worker was lost {attempts} times")
            self._outbox.append(step.record("failed", attempts=attempts, error=error))

    def _run(self, step: Step, was_in_doubt: bool, *, has_permits: bool = False) -> None:
        work = step.spec.work
        if not step.cancellation:
            self.replay.changed.pop(step.name, None)
        if isinstance(work, Value):
            self._outbox.append(step.record("succeeded", attempts=1, output=work.json))
            self._outbox[-1].returned.extend(work.returned)
        elif isinstance(work, Code):
            attempt = self._running[step] = Attempt(self, step, work, was_in_doubt)
            attempt.has_permits = has_permits
            if reason := self.activation.stop_reason:
                attempt.abort(reason)

    def _abort(self, job: Activation, reason: Exception) -> None:
        if job is self.activation:
            for attempt in self._running.values():
                attempt.abort(reason)

    async def _wait(self, seconds: float) -> bool:
        """Returns whether an attempt has ended in time."""
        self._waiter = self._loop.create_future()
        timer = self._loop.call_later(seconds, self._wake, False)
        try:
            return await self._waiter
        finally:
            timer.cancel()

    def _wake(self, has_ended: bool) -> None:
        if self._waiter and not self._waiter.done():
            self._waiter.set_result(has_ended)

    async def _watch_attempts(self) -> None:
        """Waits for running code, notes it in the history, and reads what the server adds."""
        is_polling = self.replay.history.waiting_count > 0
        ran_s = self._loop.time() - next(iter(self._running.values())).started_at
        if await self._wait(min(_NOTE_S, _POLL_S_MIN + ran_s / 4) if is_polling else _NOTE_S):
            return
        for attempt in self._running.values():
            ran_s = self._loop.time() - attempt.started_at
            if not attempt.is_noted and ran_s >= _NOTE_S - _POLL_S_MIN:
                attempt.is_noted = True
                self._outbox.append(attempt.record("running"))
        if is_polling or self.replay.stop_reason:
            await self._exchange()

    async def _exchange(self) -> None:
        """Commits the first records of the outbox, and reads the history to its end."""
        replay, history = self.replay, self.replay.history
        records = self._take_batch()
        if (version := self.activation.code_version) and version not in history.code_versions:
            for one in records:
                one.record.code_version = version
        # The steps that ask for permits, and whether they were in doubt before.
        asking = {r.record.name: history.is_in_doubt(r.record.name) for r in records if r.limits}
        begun: dict[Step, None] = {}
        has_more = True
        while has_more:
            is_idle = not (self._running or self._announced or asking)
            ack = await self.activation.checkpoint(
                history.revision, records, is_idle=is_idle, awaits_call=self._only_calls(records)
            )
            replay.add(ack.records)
            history.revision, has_more, records = ack.revision, ack.has_more, []
            self._is_paused |= ack.is_held
            for record in ack.records if self._requests or not is_idle else ():
                step = replay.open.get(record.name)
                if step and record.state == "running":
                    begun[step] = None
                elif step:
                    # Another worker has asked for it meanwhile, or an operator has skipped it.
                    self._requests.pop(step, None)
                    if record.state == "skipped" and step in self._running:
                        self._running[step].abort(Cancelled("The step was skipped."))
        # Even after a stop: a step that is recorded as running and does not run would be in doubt.
        for step in begun:
            recorded = history.of(step.name)
            if not self.activation.has_lease:
                self._is_paused = True
            elif step.name in asking and recorded.state == "running":
                self._run(step, asking[step.name], has_permits=True)
            elif step.name in asking:
                self._outbox.append(permit_release(step, recorded.attempts))
            elif step in self._announced:
                self._run(step, False)
            self._announced.discard(step)

    def _only_calls(self, records: list[NewStepRecord]) -> bool:
        if self._running or self._requests or self._outbox or self.replay.changed:
            return False
        steps = [self.replay.open.get(r.record.name) for r in records if r.HasField("request")]
        if not steps:
            return False
        calls = [step for step in steps if step and step.spec.kind == "task"]
        return len(calls) == len(records) or any(step and step.is_receive for step in steps)

    def _take_batch(self) -> list[NewStepRecord]:
        count = min(len(self._outbox), _CHECKPOINT_RECORDS_MAX)
        size = 0
        for index in range(count if count > 1 else 0):
            size += self._outbox[index].ByteSize()
            if size > _CHECKPOINT_BYTES_MAX:
                count = max(index, 1)
                break
        batch, self._outbox = self._outbox[:count], self._outbox[count:]
        return batch
