"""Runs a function for the jobs of its run: carries out the commands of the core.

No step starts while a record can still be delivered, so a replay starts nothing. Between two jobs
an execution is only memory: it can be dropped, or catch up with the history later.
"""

import asyncio
import math

from ..errors import Cancelled, LeaseLost
from ..gen.wire import NewStepRecord
from ..worker.activation import Activation
from ..worker.outcome import OVERDUE_S_MAX
from .attempt import Attempt, AttemptFacts
from .core.scheduler import Abort, Intent, Run, Scheduler, Scheduling
from .core.step import Code, Step, Value
from .core.step_keys import StepKeys, key_owner
from .core.undoing import End
from .durable_program import DurableProgram

#: A step that runs this long is recorded as running, for the timeline.
_NOTE_S = 1.0
#: While code runs beside an open wait, the history is polled. This is the shortest interval.
_POLL_S_MIN = 0.02
#: A long replay lets other jobs run after this many records.
_RECORDS_PER_TURN = 200


class Execution:
    """Runs one function in its current job, `activation`. With `is_paused`, no step may start."""

    def __init__(
        self,
        workflow: str,
        program: DurableProgram,
        activation: Activation,
        is_paused: bool,
    ) -> None:
        self.program = program
        self.replay = program.replay
        self.activation = activation
        self.keys = StepKeys(self.replay, program.options.key_prefix)
        self.scheduler = Scheduler(
            self.replay,
            Scheduling(
                activation.code_version,
                self._intent_of,
                self.keys.of,
                self.keys.begin,
            ),
        )
        self._workflow = workflow
        self._attempts: dict[Step, Attempt] = {}
        self._is_paused = is_paused
        #: The timeouts of the steps that the scheduler has just left out for lack of time.
        self._unfit: dict[str, int] = {}
        self._loop = asyncio.get_running_loop()
        self._waiter: asyncio.Future[bool] | None = None

    async def activate(self, *, is_kept: bool = False, is_clean: bool = True) -> End:
        """Runs the function until it ends or only waits.

        `is_kept`: this execution was kept from an earlier job, and must catch up with the history.
        `is_clean`: no earlier job has left a step unrecorded.
        """
        activation = self.activation
        activation.on_stop(lambda reason: self._abort(activation, reason))
        activation.on_expiry(self._expire)
        try:
            if is_kept:
                await self._exchange()
            self.keys.start_job(is_clean=is_clean)
            return await self._drive()
        except Exception as error:
            self._abort(activation, error)
            # The end of this job releases all permits, so first wait for the steps that hold them.
            while any(attempt.has_permits for attempt in self._attempts.values()):
                if not await self._wait(OVERDUE_S_MAX):
                    break
            raise
        except asyncio.CancelledError:
            self._abort(activation, activation.stop_reason or LeaseLost("the job was abandoned"))
            raise

    async def probe(self) -> End:
        """Only finds out whether the code fits the history."""
        while self._advance():
            await asyncio.sleep(0)
        mismatch = self.replay.mismatch or self.program.departure
        return self.replay.pause_end(mismatch) if mismatch else {"kind": "fits"}

    async def _drive(self) -> End:
        program, scheduler, job = self.program, self.scheduler, self.activation
        while True:
            is_held = self._is_held()
            if not is_held and self._advance():
                await asyncio.sleep(0)
                continue
            # The function's own code may have taken longer than the lease.
            is_held = is_held or not job.has_lease
            may_start = not is_held and program.end is None
            if may_start and not program.lifecycle.is_adopting:
                self._unfit.clear()
                self._perform(scheduler.schedule())
            if scheduler.has_records or (may_start and program.plan_request):
                await self._exchange()
            elif self._attempts:
                await self._watch_attempts()
            elif (end := program.end) is not None:
                return end
            elif is_held:
                return {"kind": "held"}
            elif self._unfit:
                return self._hand_over()
            elif program.departure:
                return self.replay.pause_end(program.departure)
            else:
                end = {"kind": "suspended", "revision": self.replay.history.revision}
                if program.has_caught:
                    return {**end, "hasCaught": True, "keepsKeys": True}
                return {**end, "isUnwinding": True} if program.is_ending else end

    def _intent_of(self, step: Step) -> Intent:
        """Holds a step that could not end before the worker's deadline.

        This check comes before any record, because a step that is recorded as running must run.
        """
        intent, work = self.program.intent_of(step), step.spec.work
        if intent != "start" or step.state != "ready" or not isinstance(work, Code):
            return intent
        needed_ms = min(work.needed_ms or work.timeout_ms, work.timeout_ms)
        if work.is_instant or self.activation.fits(needed_ms):
            return intent
        self._unfit[step.name] = needed_ms
        return "hold"

    def _hand_over(self) -> End:
        """Ends the job, so that a worker with time for the shortest held step continues the run."""
        name, ms = min(self._unfit.items(), key=lambda one: one[1] or math.inf)
        step = {"name": name, "timeoutMs": ms, "codeVersion": self.activation.code_version}
        return {"kind": "held", "nextStep": step, "revision": self.replay.history.revision}

    def _is_held(self) -> bool:
        job = self.activation
        return self._is_paused or job.is_draining or bool(job.stop_reason) or not job.has_lease

    def _advance(self) -> bool:
        """Returns whether there may be more to deliver."""
        return all(self.program.advance() for _ in range(_RECORDS_PER_TURN))

    def _perform(self, commands: list[Run | Abort]) -> None:
        for command in commands:
            step = command.step
            if isinstance(command, Abort):
                self._attempts[step].abort(Cancelled(command.reason))
            elif isinstance(work := step.spec.work, Value):
                record = step.record("succeeded", attempts=1, output=work.json)
                self.scheduler.attempted(step, record)
            else:
                recorded = self.replay.history.of(step.name)
                facts = AttemptFacts(
                    self._workflow,
                    self.keys.of(step),
                    recorded,
                    key_owner(step) in self.replay.history.timed_out,
                    self._ended,
                )
                attempt = self._attempts[step] = Attempt(command, self.activation, facts)
                if reason := self.activation.stop_reason:
                    attempt.abort(reason)

    def _ended(self, attempt: Attempt, record: NewStepRecord | None) -> None:
        step = attempt.step
        del self._attempts[step]
        if attempt.has_permits:
            self.scheduler.note(attempt.release(record))
        # The next job repeats an aborted step, like one whose worker has stopped.
        self._is_paused |= attempt.is_void
        self.scheduler.attempted(step, record)
        self._wake(True)

    def _expire(self) -> None:
        for attempt in self._attempts.values():
            attempt.expire()

    def _abort(self, job: Activation, reason: Exception) -> None:
        if job is self.activation:
            for attempt in self._attempts.values():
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
        ran_s = self._loop.time() - next(iter(self._attempts.values())).started_at
        if await self._wait(min(_NOTE_S, _POLL_S_MIN + ran_s / 4) if is_polling else _NOTE_S):
            return
        for attempt in self._attempts.values():
            ran_s = self._loop.time() - attempt.started_at
            if not attempt.is_noted and ran_s >= _NOTE_S - _POLL_S_MIN:
                attempt.is_noted = True
                self.scheduler.note(attempt.record("running"))
        if is_polling or self.program.is_ending:
            await self._exchange()

    async def _exchange(self) -> None:
        """Commits the first records of the outbox, and reads the history to its end."""
        scheduler, job, plan_request = self.scheduler, self.activation, self.program.plan_request
        records, has_more = scheduler.send(), True
        while has_more:
            ack = await job.checkpoint(
                self.replay.history.revision,
                records,
                is_idle=scheduler.is_idle,
                awaits_call=self._only_calls(records),
                plan_request=plan_request,
            )
            has_more, records = ack.has_more, []
            has_lease = job.has_lease
            self._is_paused |= ack.is_held or not has_lease
            self._perform(scheduler.acknowledged(ack, has_lease))
        if plan_request and not ack.is_held:
            self.program.planned(ack.plan)

    def _only_calls(self, records: list[NewStepRecord]) -> bool:
        """Whether nothing can happen until one of these calls ends, or a message comes."""
        steps = [self.replay.open.get(one.record.name) for one in records if one.request]
        scheduler = self.scheduler
        if not steps or not scheduler.is_idle or scheduler.has_records or self.replay.changed:
            return False
        calls = [step for step in steps if step and step.spec.kind == "task"]
        return 0 < len(calls) == len(records) or any(step and step.is_receive for step in steps)
