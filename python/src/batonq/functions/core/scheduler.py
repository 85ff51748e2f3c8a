"""Starts and cancels the open steps of a function: which records to commit, which code to run.

It has no I/O or clock.

execution.py drives it in a loop. `schedule` puts records into an outbox or returns commands, `send`
takes the records of the next checkpoint, `acknowledged` applies the server's answer, and
`attempted` reports that the code of a step has ended.

An ordinary step runs first and is recorded afterwards. A step that must not be forgotten or
repeated after a crash is announced: its code runs only once the server has committed a `running`
record.
"""

from collections import OrderedDict
from collections.abc import Callable
from typing import Any, Literal, NamedTuple

from ...gen.wire import CheckpointAck, JobError, NewStepRecord, StepRecord
from ...job_error import job_error
from .history import INPUT, SHORT_KEYS, is_marker
from .replay import Replay
from .step import OUTGOING, POSTS, Code, Request, Step
from .step_keys import is_short_key
from .step_permits import RECOVERIES_MAX, permit_release, permit_request

#: These three keep a worker within the server's limits. Further waits and records queue in the
#: worker.
_WAITS_MAX = 1_000
_CHECKPOINT_RECORDS_MAX = 1_000
_CHECKPOINT_BYTES_MAX = 1024 * 1024
_RECORDED_AT_ONCE = POSTS | {"race", "step", "failure"}
_WORKER_LOST = "its worker was lost while it ran, and it is not declared idempotent"
_NO_LONGER_IDEMPOTENT = "an earlier attempt is in doubt, and it is no longer declared idempotent"

#: What the function wants of an open step. `hold` means that nothing happens yet. `finish` lets a
#: step that has begun run to its end, and cancels one that has not.
Intent = Literal["start", "hold", "finish", "cancel"]


class Run(NamedTuple):
    """Begins an attempt. `was_in_doubt`: an earlier one may have had the effect."""

    step: Step
    was_in_doubt: bool
    has_permits: bool = False


class Abort(NamedTuple):
    """Asks an attempt to stop."""

    step: Step
    reason: str = "cancelled"


class Scheduling(NamedTuple):
    """What a scheduler needs to know of its run."""

    code_version: str | None
    intent_of: Callable[[Any], Intent]
    key_of: Callable[[Step], str]
    #: See `StepKeys.begin`.
    begin_key: Callable[[Step], bool] = lambda _: False


class _Entry(NamedTuple):
    """A record in the outbox.

    `step` waits for the server's answer, and `start` follows if that shows the step as running.
    """

    new: NewStepRecord
    step: Step | None = None
    start: Run | None = None


class Scheduler:
    """The scheduler of one replay.

    `running` has the steps whose code runs, including those that an operator has skipped.
    """

    def __init__(self, replay: Replay[Any], run: Scheduling) -> None:
        self.running: dict[Step, None] = {}
        self._replay = replay
        self._history = replay.history
        self._run = run
        #: The records that would add a wait. They stay here while the run has `_WAITS_MAX` waits.
        self._queued: OrderedDict[Step, NewStepRecord] = OrderedDict()
        self._outbox: list[_Entry] = []
        #: The announced steps, which may start once the checkpoint in flight is acknowledged.
        self._starts: list[Run] = []

    @property
    def has_records(self) -> bool:
        """Whether `send` has something to commit."""
        return bool(self._outbox)

    @property
    def is_idle(self) -> bool:
        """Whether no code runs or is about to, and no request waits for room."""
        return not (self.running or self._queued or self._starts)

    def schedule(self) -> list[Run | Abort]:
        """Starts or cancels the steps that have changed.

        Call it only when no record is left to deliver, so that a replay starts nothing.
        """
        replay = self._replay
        # Markers are committed before any further step. Otherwise a step could run on a path, or
        # under a name, that a replay does not take.
        if replay.cursor.unsent:
            self._note_markers()
            return []
        if not replay.changed and not self._queued:
            return []
        commands: list[Run | Abort] = []
        for step in list(replay.changed.values()):
            # A step that is recording has a record in the outbox, and `Step.move` raises at a
            # second one. So the step stays in `changed`, and a cancellation takes effect once that
            # record is sent.
            intent = "hold" if step.state == "recording" else self._run.intent_of(step)
            if intent == "hold":
                continue
            if replay.owners.begin(step):
                self._note_markers()
            if self._run.begin_key(step):
                self._note_markers()
            command = self._start(step) if intent == "start" else self._stop(step, intent)
            if command:
                commands.append(command)
            # A run command can still be deferred below. Its step stays in `changed` until `_begin`,
            # so that the next call finds it again.
            if not isinstance(command, Run):
                del replay.changed[step.name]
        if replay.mismatch:
            return []
        if self._queued:
            self._fill_room()
        left = [one for one in commands if isinstance(one, Abort) or not self._announce(one)]
        # While records wait, no code starts. The code may tell others about a request, as by
        # sending the link of an approval, so the request must be committed first.
        return self._begin([one for one in left if isinstance(one, Abort) or not self._outbox])

    def attempted(self, step: Step, record: NewStepRecord | None) -> None:
        """An attempt has ended. Without a record, it was aborted and counts for nothing."""
        del self.running[step]
        # The step has ended in another way meanwhile, for example by an operator's skip, so this
        # outcome is not recorded.
        if step.state != "running":
            return
        if record is None or step.cancellation:
            self._replay.changed[step.name] = step
        if record is None:
            step.move("abandon")
        elif record.request:
            self._queue(step, record)
        else:
            self._record(step, record)

    def note(self, record: NewStepRecord) -> None:
        """Adds a record that changes no step."""
        self._outbox.append(_Entry(record))

    def send(self) -> list[NewStepRecord]:
        """The records of the next checkpoint."""
        history, version = self._history, self._run.code_version
        count = _batch_size(self._outbox)
        notes = self._overtaken(self._outbox[:count])
        # If both do not fit into one checkpoint, the `due` records go first, alone. In the other
        # order, a crash between the two checkpoints would leave an unrecorded step in the past, and
        # pause a run whose code has not changed.
        count = count if len(notes) + count <= _CHECKPOINT_RECORDS_MAX else 0
        sent = notes[:_CHECKPOINT_RECORDS_MAX] + self._outbox[:count]
        del self._outbox[:count]
        for new, step, _ in sent:
            if step:
                step.move("send")
            if version and version != history.code_version:
                new.record.code_version = version
            # A run with recorded rules counts as begun, and its input is not validated again. A
            # marker can be committed before the input is, so only the records of steps carry the
            # rules. Otherwise a crash after that marker would let the function run with an invalid
            # input.
            if history.rules != "durable" and (step or not is_marker(new.record.name)):
                new.record.rules = "durable"
                if not history.is_older:
                    new.record.fails_unhandled = True
        self._starts = [one.start for one in sent if one.start]
        return [one.new for one in sent]

    def acknowledged(self, ack: CheckpointAck, may_start: bool) -> list[Run | Abort]:
        """Applies one page of the answer to a checkpoint.

        Code starts only after the last page, because a later record may end its step.

        `may_start` says that this worker still has its lease. Without it, another worker may
        already run the same steps.
        """
        history = self._history
        self._replay.add(ack.records)
        history.revision = ack.revision
        if ack.has_more:
            return []
        if self.is_idle:
            return []
        skipped = (step for step in self.running if history.of(step.name).state == "skipped")
        commands: list[Run | Abort] = [Abort(step, "The step was skipped.") for step in skipped]
        # An announced step starts even if a stop has come meanwhile. If it were recorded as running
        # and never ran, it would be in doubt.
        for start in self._starts if may_start else ():
            recorded = history.of(start.step.name)
            if start.step.state == "ready" and recorded.state == "running":
                commands.append(start)
            elif start.has_permits and recorded.state == "skipped":
                # The step got its permits and was skipped before it could start. No attempt will
                # give the permits back, so this record does.
                self.note(permit_release(start.step, recorded.attempts))
        self._starts = []
        return self._begin(commands)

    def _note_markers(self) -> None:
        replay = self._replay
        for name, output in replay.cursor.unsent:
            marker = StepRecord(name=name, kind="step", state="succeeded", output=output)
            # These markers apply to the whole run. They follow no record, so that a repair which
            # discards earlier records keeps them.
            marker.after = 0 if name in (SHORT_KEYS, INPUT) else replay.after
            self.note(NewStepRecord(record=marker))
        replay.cursor.unsent.clear()

    def _overtaken(self, batch: list[_Entry]) -> list[_Entry]:
        """Makes `due` records for the unrecorded steps of earlier replay ticks than this batch.

        Suppose that step A still runs, a step B of a later tick is recorded, and the worker dies.
        Without a record of A, the replay would take A for a step that a deployment has added to the
        past, and would pause the run. See closed_past.py.
        """
        oldest = next(iter(self._replay.unrecorded.values()), None)
        if oldest is None or oldest.turn == self._replay.turn:
            return []
        latest = max((one.step.turn for one in batch if one.step), default=0)
        ending = {
            one.step for one in batch if one.new.record.state not in ("running", "waiting", "due")
        }
        notes = []
        for step in self._replay.unrecorded.values():
            if step.turn >= latest:
                break
            if step not in ending:
                notes.append(_Entry(step.record("due")))
                notes[-1].new.ClearField("returned")
        return notes

    def _fill_room(self) -> None:
        room = _WAITS_MAX - self._history.waiting_count
        room -= sum(bool(one.new.request) for one in self._outbox)
        while self._queued:
            step, record = next(iter(self._queued.items()))
            if step.state != "queued":
                del self._queued[step]
            elif (room := room - 1) >= 0:
                self._record(step, record)
            else:
                break

    def _begin(self, commands: list[Run | Abort]) -> list[Run | Abort]:
        for command in commands:
            if isinstance(command, Run):
                step = command.step
                step.move("run")
                self.running[step] = None
                if not step.cancellation:
                    self._replay.changed.pop(step.name, None)
        return commands

    def _stop(self, step: Step, intent: Intent) -> Abort | None:
        if step.state == "running":
            return Abort(step) if intent == "cancel" else None
        if step.state != "ended":
            record = step.record("cancelled")
            # Only the server knows whether the job of a call has begun, so the record asks it to
            # spare such a job.
            if intent == "finish" and step.spec.kind == "task":
                record.spares_begun = True
            self._record(step, record)
        return None

    def _start(self, step: Step) -> Run | None:
        if step.state != "ready":
            return None
        work, recorded = step.spec.work, self._history.of(step.name)
        if isinstance(work, Request):
            self._request(step, work)
        elif error := self._why_not_again(step):
            lost = step.record("failed", attempts=recorded.attempts, error=error, is_in_doubt=True)
            self._record(step, lost)
        elif isinstance(work, Code) and (work.limits or recorded.has_queued):
            # A step that has queued for permits asks again even if a deployment has removed its
            # limits. The empty request takes it out of the queues of those limits.
            record = permit_request(step, work.limits or "[]", self._history)
            # A step that is due has just ended a wait, and reuses that room at once. In `_queued`,
            # it could lose the room to a later step.
            is_due = recorded.state == "due" and (recorded.attempts or recorded.has_queued)
            (self._record if is_due else self._queue)(step, record)
        else:
            return Run(step, self._history.is_in_doubt(step.name))
        return None

    def _why_not_again(self, step: Step) -> JobError | None:
        """The error of a step that must not run again, because it may have had its effect.

        A key prevents a second effect only if the code of both attempts passes it on. So
        `idempotent=False` counts whether it is in the record or in the code.
        """
        recorded = self._history.of(step.name)
        was, now = recorded.is_idempotent, step.spec.is_idempotent
        if recorded.state == "running" and False in (was, now):
            return job_error("worker_lost", _WORKER_LOST)
        if was and now is False and self._history.is_in_doubt(step.name):
            return job_error("history_mismatch", _NO_LONGER_IDEMPOTENT)
        return None

    def _request(self, step: Step, work: Request) -> None:
        kind = step.spec.kind
        if kind in _RECORDED_AT_ONCE:
            self._record(step, step.record("succeeded", output=work.json or None))
        else:
            record = step.record("waiting")
            record.request, record.fills_secrets = work
            if kind == "task" or kind in OUTGOING:
                record.idempotency_key = self._run.key_of(step)
                if is_short_key(record.idempotency_key):
                    record.record.has_short_key = True
            self._queue(step, record)

    def _announce(self, start: Run) -> bool:
        """Announces a step: records its start, and defers its code until that is committed.

        If this worker then dies, the history still shows that the step may have had its effect, so
        it is undone or listed as unresolved, and not silently repeated.

        Returns whether the step was announced or failed, so that its code must not run now.
        """
        step, spec = start.step, start.step.spec
        recorded = self._history.of(step.name)
        attempts = recorded.attempts
        # A renamed step is announced too. After a crash and a rollback, older code would otherwise
        # see no record, and would run the step again under its old name and key. With the record,
        # it pauses.
        is_renamed = self._replay.cursor.has_new_name(step.name)
        # A later attempt needs no announcement while the records already leave the step in doubt.
        # It needs one if they say that the earlier attempts had no effect, or a crash would leave a
        # charge that no compensation undoes. A recovery and a step that is not idempotent announce
        # every attempt, because the next worker decides from that record whether they may run
        # again.
        is_first = (is_renamed or spec.undo or spec.compensates) and (
            not attempts or recorded.is_in_doubt is False
        )
        if not (is_first or spec.is_recovery or spec.is_idempotent is False):
            return False
        if spec.is_recovery and attempts >= RECOVERIES_MAX:
            error = job_error("lost_too_often", f"its worker was lost {attempts} times")
            self._record(step, step.record("failed", attempts=attempts, error=error))
        else:
            self._record(step, step.record("running", attempts=attempts + 1), start)
        return True

    def _queue(self, step: Step, record: NewStepRecord) -> None:
        step.move("queue")
        self._queued[step] = record

    def _record(self, step: Step, record: NewStepRecord, start: Run | None = None) -> None:
        recorded = self._history.of(step.name)
        # A deployment may have declared the step idempotent after an attempt that was not. The
        # server must plan by the declaration under which that attempt ran, or it would order a
        # recovery that repeats the effect.
        if recorded.state == "running" and recorded.is_idempotent is False:
            record.record.is_idempotent = False
        if record.limits:
            start = Run(step, self._history.is_in_doubt(step.name), has_permits=True)
        step.move("record")
        self._queued.pop(step, None)
        self._outbox.append(_Entry(record, step, start))


def _batch_size(outbox: list[_Entry]) -> int:
    count, size = min(len(outbox), _CHECKPOINT_RECORDS_MAX), 0
    for index in range(count if count > 1 else 0):
        size += outbox[index].new.ByteSize()
        if size > _CHECKPOINT_BYTES_MAX:
            return max(index, 1)
    return count
