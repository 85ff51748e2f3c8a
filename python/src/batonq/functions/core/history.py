"""The worker's copy of a run's history, folded from records into steps.

It is always a prefix of the history on the server.

A repair discards steps, but their effects stay in the world. So this file also remembers what the
discarded steps were, which code versions knew them, and which lists they returned. kept_effects.py
uses that to pause a run before it repeats such an effect.
"""

from __future__ import annotations

import math
from typing import Protocol

from ...gen.wire import StepRecord
from ...memory import memory_bytes, parsed_bytes_of

INPUT = "(input)"
STOP = "(stop)"
SECOND_STOP = "(stop)~2"
UNWIND = "(unwind)"
#: Only in stored runs of the older form, see adoption.py. It has ended the steps that a lenient run
#: started after its stop.
HALT = "(halt)"
FAILURE = "(failure)"
#: The prefix of a marker that says that a later deployment has given the named step a compensation.
UNDOABLE = "(undoable) "
#: The prefix of a marker by which an operator accepts that the named step's effect stays, even if
#: the code never reaches it again.
ACCEPTED = "(accepted) "
#: The prefix of a marker that says that the run must pause when its code comes to the named step,
#: because an operator must decide whether the step's old effect will do. It has the form of a
#: patch, because a worker that does not know it pauses the run, and shows this name.
HELD = "(patch) (held: upgrade the SDK) "
#: All steps of the run whose names fit no header have short keys, see step_keys.py. It has the form
#: of a patch, because a worker that does not know it pauses the run, and shows this name.
SHORT_KEYS = "(patch) (short keys: upgrade the SDK)"

_FINAL_STATES = frozenset({"succeeded", "failed", "cancelled", "skipped"})
_RECORD_BYTES = 1024


def is_marker(name: str) -> bool:
    """Whether this is the name of a marker, such as `(stop)`, and not of a step in the code."""
    return name.startswith("(")


def fits_header(name: str) -> bool:
    """Whether an HTTP header that ends with this name arrives unchanged."""
    return name.isascii() and name.isprintable() and not name.endswith(" ")


class IsCodeChanged(Protocol):
    """`History.has_other_code` for the code of this worker."""

    def __call__(self, discarded: str = "", /) -> bool | None: ...


class Recorded:
    """All records of one step, folded into one.

    Its target, `after` and compensation come from the `first` record, and its state from the
    `last`.
    """

    def __init__(
        self, record: StepRecord, before: Recorded | None = None, reset: StepRecord | None = None
    ) -> None:
        has = record.HasField
        self.first: StepRecord = before.first if before else record
        self.last = record
        self.name = record.name
        self.kind = record.kind
        self.state = record.state
        self.number = record.number
        self.after = self.first.after
        self.is_final = self.state in _FINAL_STATES
        self.attempts: int = record.attempts
        self.failures: int = int(has("error"))
        self.is_in_doubt: bool | None = record.is_in_doubt if has("is_in_doubt") else None
        #: A record since the step's latest reset says that the step is in doubt. In contrast,
        #: `is_in_doubt` is also true if only that reset says so, and then the step need not have
        #: begun again.
        self._has_own_doubt: bool = record.is_in_doubt
        self.is_undone_by_key: bool = record.is_undone_by_key
        self.is_idempotent: bool | None = record.is_idempotent if has("is_idempotent") else None
        self.has_queued: bool = has("waits_for")
        self.due_ms: int = (before.due_ms if before else 0) or record.due_ms
        #: Attempts of a limited step that got their permits and have no outcome.
        self.losses: int = 0
        if before:
            is_answer = self.state == "running" or self.has_queued
            self.losses = before.losses + (is_answer and before.state == "running")
            self.attempts = max(self.attempts, before.attempts)
            is_excused = self.state == "waiting" and before.last.HasField("excused_wait_ms")
            self.failures = before.failures + (0 if is_excused else self.failures)
            self.has_queued |= before.has_queued
            if self.is_idempotent is None:
                self.is_idempotent = before.is_idempotent
            if not has("is_undone_by_key"):
                self.is_undone_by_key = before.is_undone_by_key
            if not has("is_in_doubt"):
                self._has_own_doubt = before._has_own_doubt
            # A statement that the step had no effect holds only until it runs again, because the
            # new attempt may have one.
            if self.is_in_doubt is None and (before.is_in_doubt or self.state != "running"):
                self.is_in_doubt = before.is_in_doubt
        elif reset and reset.is_in_doubt:
            # The attempts that a repair has discarded may have had their effect.
            self.is_in_doubt = True

    @property
    def has_begun(self) -> bool:
        """Whether the step's code or job may have run.

        A `due` or `cancelled` record alone can belong to a step that never started.
        """
        return self.state not in ("due", "cancelled") or self.attempts > 0 or self._has_own_doubt

    @property
    def arrival(self) -> int | None:
        """The position of its signal in the run's order of arrival."""
        return self.last.arrival if self.last.HasField("arrival") else None


_UNRECORDED = Recorded(StepRecord())


class MessagesTooLarge(Exception):
    """The messages of a history would not fit into memory.

    A function may keep them all, so without this error each replay would kill another worker.
    """


class History:
    """Folds records into steps. The first final record counts, until a reset discards it."""

    def __init__(self) -> None:
        #: In the order of their first records.
        self.steps: dict[str, Recorded] = {}
        self.resets: dict[str, StepRecord] = {}
        #: The steps that repairs have discarded, as they last ran.
        self.discarded: dict[str, Recorded] = {}
        #: Maps a step whose key or result a repair has kept to an earlier step that ran again and
        #: returned a different list.
        #:
        #: Suppose that `list` returned [Ann, Bob], and that a loop paid them in the steps `pay` and
        #: `pay~2`. After a repair, `list` returns [Bob]. Bob would now get the step `pay`, with
        #: Ann's key or result. `shifted_loop` reads this map, and pauses the run instead.
        self.behind_other_list: dict[str, str] = {}
        #: For each discarded step, the number of its last record before its first reset.
        self._first_ends: dict[str, int] = {}
        #: The discarded results that may contain a list.
        self._lists: dict[str, bytes] = {}
        #: The answers of `passed_at` for the records since the first repair.
        self._passed: dict[int, int] = {}
        #: All code versions that have added records. Workers of earlier releases report none.
        self.code_versions: set[str] = set()
        #: The code version that has last recorded a step. To get that far, it has replayed all
        #: earlier records without a mismatch.
        self.code_version = ""
        #: For each code version, the number of the last record at which it was `code_version`. It
        #: fitted the history up to there.
        self._fitted_to: dict[str, int] = {}
        #: For each discarded step, the code versions that have run or replayed it, and so know it
        #: under this name.
        self._known_to: dict[str, list[str]] = {}
        #: The steps with an attempt that has timed out under their current key. The code of that
        #: attempt may still run, so a fatal error of a later attempt does not prove that the step
        #: had no effect.
        self.timed_out: set[str] = set()
        #: For the steps whose names fit no header, and whose keys may have been used: whether a
        #: call has recorded a short key.
        self.has_short_key: dict[str, bool] = {}
        #: The number of the latest record.
        self.last_number = 0
        #: The rules that the run follows: `durable`, or those of the older form (see adoption.py).
        #: The latest record with rules counts.
        self.rules = ""
        #: A step's failure in a branch that nothing awaits fails the run, also if it came before
        #: the function returned. Runs that releases up to 0.5 have begun lack this rule. They may
        #: have gone on from such a failure for days, and must not compensate all that work.
        self.fails_unhandled = False
        #: The older form has made some of the records, whether or not the run is adopted by now.
        self.has_older_past = False
        #: The run was stored before the server's upgrade from 0.5, and so was its first input.
        self.predates_upgrade = False
        self.revision = 0
        self.memory_bytes = 0
        self._message_bytes = 0
        self.waiting_count = 0
        #: The highest `after` of a recorded step: an earlier execution has received that record,
        #: and has gone on. -1 without steps.
        self.reacted_to = -1
        self._first_discarded = math.inf
        #: The number of the latest record of a repair.
        self.last_reset = 0

    def of(self, name: str) -> Recorded:
        """The step of this name. One without a record has the state "" and the number 0."""
        return self.steps.get(name, _UNRECORDED)

    def add(self, record: StepRecord) -> bool:
        """Applies the next record, and returns whether it gives its step a new state."""
        name = record.name
        before = self.steps.get(name)
        self.memory_bytes += _RECORD_BYTES + len(record.output)
        # A signal can be older than the run that receives it.
        self.predates_upgrade |= record.predates_upgrade and not record.arrival
        if record.kind == "signal":
            parsed_bytes = parsed_bytes_of(record.output)
            self.memory_bytes += parsed_bytes // 2
            self._message_bytes += parsed_bytes + 3 * len(record.output)
            if self._message_bytes > memory_bytes():
                raise MessagesTooLarge(
                    "The run cannot go on: parsed, its messages would take more than "
                    f"{memory_bytes()} bytes. Give the worker more memory, or force a cancel."
                )
        self._note_version(record, before)
        self._note_key(record)
        self.last_number = record.number
        self.rules = record.rules or self.rules
        self.fails_unhandled |= record.fails_unhandled
        if before and before.state == "waiting":
            self.waiting_count -= 1
        if record.state == "reset":
            self.resets[name] = record
            self.last_reset = record.number
            # With another input, the code may rightly leave out even its first step.
            if name == INPUT:
                self._first_discarded = 0
            # A reset without doubt leaves no effect open under the step's key, so what was noted
            # about that key is obsolete.
            if not record.is_in_doubt:
                self.timed_out.discard(name)
                self.behind_other_list.pop(name, None)
            if before:
                del self.steps[name]
                # A step can run, be discarded, be cancelled before it begins again, and be
                # discarded again. The entry of the time when it ran must stay, or kept_effects.py
                # would forget that the step had begun, and how it had ended. If its reset has no
                # doubt, as after a fatal error or with a new key, the step would then count as
                # added by a deployment, and could pause a run of unchanged code.
                if before.has_begun or name not in self.discarded:
                    self.discarded[name] = before
                # A loop can also run over a list inside an object, so any `[` in the JSON counts. A
                # false match can only pause a run.
                if b"[" in before.last.output:
                    self._lists[name] = before.last.output
                self._first_ends.setdefault(name, before.number)
                self._first_discarded = min(self._first_discarded, before.number)
            return False
        if before and before.is_final:
            return False
        step = self.steps[name] = Recorded(record, before, self.resets.get(name))
        if self.last_reset:
            own = self._first_ends.get(name, 0)
            self._passed[record.number] = max(own, self.passed_at(step.after))
            if record.state == "succeeded" and not is_marker(name):
                self._note_list(record, own)
        if record.error.code == "timed_out":
            # A recovery is another attempt of the step that it recovers.
            owner = step.first.compensates
            self.timed_out.add(owner if name == f"{owner}.recover" else name)
        self.waiting_count += step.state == "waiting"
        if step.after > self.reacted_to and (name == FAILURE or not is_marker(name)):
            self.reacted_to = step.after
        self.has_older_past |= self.is_older
        return True

    def _note_key(self, record: StepRecord) -> None:
        """Remembers the form of a step's key, also across resets.

        A step that changed the form could take effect twice. A call keeps the form of its latest
        request, and other steps keep that of their first record.
        """
        if fits_header(record.name) or is_marker(record.name):
            return
        if record.kind == "task" and record.state == "waiting":
            self.has_short_key[record.name] = bool(record.has_short_key)
        elif record.kind in ("step", "send", "ask"):
            self.has_short_key.setdefault(record.name, bool(record.has_short_key))

    def _note_list(self, record: StepRecord, first_end: int) -> None:
        """Fills `behind_other_list` when a discarded step returns another result than before.

        Only the steps that were created after its first result can belong to a loop over that
        result.
        """
        if self._lists.get(record.name) in (None, record.output):
            return
        effects = [
            one
            for name, one in self.discarded.items()
            if self.resets[name].is_in_doubt and name not in self.steps
        ]
        for one in (*effects, *filter(self.is_kept_ahead, self.steps.values())):
            if one.after >= first_end and not is_marker(one.name):
                self.behind_other_list[one.name] = record.name

    def _note_version(self, record: StepRecord, before: Recorded | None) -> None:
        if record.code_version:
            self.code_versions.add(record.code_version)
            # Code that does not fit the history can still set markers and undo a step, so those
            # records do not prove that it knows the steps. If they counted, code that has renamed
            # and moved a discarded step could pass as unchanged, and repeat the effect under a new
            # key.
            if not is_marker(record.name) and not record.compensates:
                self.code_version = record.code_version
        if self.code_version:
            self._fitted_to[self.code_version] = record.number
        if before and record.state == "reset":
            self._known_to[record.name] = [
                version for version, last in self._fitted_to.items() if last >= before.first.number
            ]

    @property
    def is_older(self) -> bool:
        """Whether the older form has recorded steps, and `@durable` has recorded none since."""
        return self.rules != "durable" and (bool(self.rules) or self.reacted_to >= 0)

    def has_other_code(
        self, version: str | None, is_original: bool, discarded: str = ""
    ) -> bool | None:
        """Whether other code has made some of the records; None if they have no version.

        `is_original` says that this process has begun the run. With the name of a `discarded` step,
        the question is whether this version has never run or replayed that step.
        """
        if version is None:
            return not is_original
        if versions := self._known_to.get(discarded):
            return version not in versions
        if not self.code_versions:
            return False if is_original else None
        return self.code_versions != {version}

    def is_undoable(self, name: str) -> bool:
        """Whether the records say that a step has a compensation."""
        return self.of(name).first.is_undoable or UNDOABLE + name in self.steps

    def is_in_doubt(self, name: str) -> bool:
        """Whether a step may have had its effect, although it has not succeeded."""
        step = self.steps.get(name)
        if step is None:
            return name in self.resets and self.resets[name].is_in_doubt
        if step.state == "succeeded":
            return False
        if step.is_in_doubt is not None:
            return step.is_in_doubt
        has_work = step.state == "waiting" and step.kind != "step"
        return has_work or (step.attempts > 0 and step.state != "failed")

    def passed_at(self, number: int) -> int:
        """Translates the number of a record into the numbers from before the repairs.

        A step that runs again gets a record at the end of the history, although its branch is only
        as far as when the step first ended. The result can be compared with the `after` of older
        steps.
        """
        return self._passed.get(number, number)

    def is_kept_ahead(self, step: Recorded) -> bool:
        """Whether a repair has kept the step's result, and the code may not come back to it."""
        return (
            step.state == "succeeded"
            and not self.is_certain(step)
            and ACCEPTED + step.name not in self.steps
        )

    def is_certain(self, step: Recorded) -> bool:
        """Whether unchanged code reaches this step in every replay, so it must not be missed.

        That holds for steps created before the earliest discarded result, and for steps that
        workers have recorded since the latest repair. Any other step may follow a result that is
        different this time, and the code may then rightly take another path.
        """
        return step.after < self._first_discarded or (
            step.first.number > self.last_reset and step.state != "skipped"
        )
