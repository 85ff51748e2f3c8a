"""The open steps of a function, and the order in which their records are delivered.

A step settles only through a committed record, live and in replay alike. Records are delivered one
at a time, always the earliest one that an open step has, and the function runs until it waits again
before the next one. So concurrent tasks interleave in every replay as they did the first time.
Otherwise a replay could pick another winner of a race, and run the steps of both outcomes.
The exception is a refused step, which never starts, and settles without a record.

Besides workers, testing/memory_run.py replays with this class, and so does check.py, which tries
new code on the histories of live runs without starting a step.
"""

import heapq
import json
from collections import OrderedDict
from collections.abc import Iterable

from ...gen.wire import StepRecord
from .cursor import Cursor
from .history import STOP, UNWIND, History, Recorded
from .owners import Owners
from .step import Event, Step

_STOPS = frozenset({STOP, UNWIND})


class Replay[Own: Step]:
    """One execution of the code against a history.

    It keeps the steps by their names in that history.
    """

    #: The number of the latest delivered record, and the replay tick: how many were delivered.
    after = turn = 0
    #: Why the code does not fit the history.
    mismatch: str | None = None
    #: The mismatch comes from an error that the code raises, so it is no sign of non-determinism.
    #: Only test doubles use this.
    is_mismatch_steady = False

    def __init__(self, history: History, cursor: Cursor) -> None:
        self.history = history
        self.cursor = cursor
        self.owners = Owners(history, cursor)
        #: Steps that the function has created, and whose results are not delivered.
        self.open: dict[str, Own] = {}
        #: Open steps that may have to be started or cancelled.
        self.changed: dict[str, Own] = {}
        #: Open steps that have no record, the oldest first.
        self.unrecorded: OrderedDict[str, Own] = OrderedDict()
        #: Recorded steps to which the code adds a compensation, or from which it drops one.
        self.changed_undos: dict[str, None] = {}
        #: For each pause reason that `offer` has made, its text and its step. The server builds the
        #: operator's command from them.
        self._offers: dict[str, dict[str, str]] = {}
        #: A heap of the stops, and of the final records of open steps.
        self._ready: list[tuple[int, str]] = []
        self._notice(history.steps)

    @property
    def is_replaying(self) -> bool:
        """Whether an earlier execution has already gone on from the latest delivered record."""
        return self.after <= self.history.reacted_to

    @property
    def upcoming(self) -> Recorded | None:
        """The next record to deliver.

        A stop waits until a step is open: the code learns of it only through a step that raises.
        """
        while self._ready and self.open:
            number, name = self._ready[0]
            if (recorded := self.history.of(name)).number == number:
                return recorded
            # A safeguard for a queued stop that a reset has since discarded: delivering it would
            # cancel a run that an operator has retried. A worker does not meet that case, because
            # it reads the whole history before it replays, and begins a new replay after a retry.
            heapq.heappop(self._ready)
        return None

    def add(self, records: Iterable[StepRecord]) -> None:
        """Appends committed records to the history."""
        names: dict[str, None] = {}
        for record in records:
            # A record for a step that has already ended changes nothing. If its result still waits
            # for delivery, ending the step a second time would make `Step.move` raise.
            if self.history.add(record):
                names[record.name] = None
            elif record.state == "reset":
                names.pop(record.name, None)
        self._notice(names)

    def name_of(self, given: str) -> str:
        """The name in the history of the next step with this name in the code.

        It skips numbers that belong to removed steps.
        """
        while self.owners.is_left_behind(name := self.cursor.name_of(given), self.after):
            self.cursor.skip(given)
        return name

    def claim(self, step: Own) -> bool:
        """Gives a step its name from `name_of`. Returns False if the run must pause instead."""
        if objection := self.owners.claim(step):
            self.reject(objection)
        else:
            self.cursor.reach(step.given, step.name)
        return not objection

    def enter(self, step: Own) -> None:
        """Opens a step."""
        self.open[step.name] = step
        self._match(step)

    def take(self) -> Own | None:
        """Takes the upcoming record, and returns its step; None for a stop."""
        step = self.open.get(heapq.heappop(self._ready)[-1])
        if step:
            self.forget(step, "deliver")
        return step

    def forget(self, step: Own, event: Event) -> None:
        """The step is no longer open."""
        step.move(event)
        self.open.pop(step.name, None)
        self.changed.pop(step.name, None)
        self.unrecorded.pop(step.name, None)

    def close(self) -> None:
        """Abandons the open steps."""
        self.open, self.changed, self.unrecorded, self._ready = {}, {}, OrderedDict(), []

    def offer(self, text: str, step: str) -> str:
        """The reason of a pause that ends when an operator decides that this step has happened."""
        reason = f"{text} baton runs retry RUN --happened {json.dumps(step, ensure_ascii=False)}"
        self._offers[reason] = {"text": text, "step": step}
        return reason

    def pause_end(self, reason: str | None) -> dict[str, object]:
        """The result of the function's job that pauses the run."""
        end: dict[str, object] = {"kind": "mismatch", "value": reason}
        return {**end, "accept": self._offers[reason]} if reason in self._offers else end

    def reject(self, mismatch: str, *, is_steady: bool = False) -> None:
        """Notes that the code does not fit the history."""
        if not self.mismatch:
            self.mismatch, self.is_mismatch_steady = mismatch, is_steady

    @property
    def mismatch_end(self) -> dict[str, object]:
        """The result of the function's job while there is a mismatch."""
        end = self.pause_end(self.mismatch)
        return {**end, "isSteady": True} if self.is_mismatch_steady else end

    def _notice(self, names: Iterable[str]) -> None:
        for name in names:
            if name in self.open:
                self._match(self.open[name])
            elif name in _STOPS:
                self._make_ready(self.history.steps[name])
            else:
                self.cursor.expect(name)

    def _match(self, step: Own) -> None:
        """Moves an open step to the state that its records show.

        A record of another kind or target is a mismatch: the code would otherwise get the result of
        different work that has the same name.
        """
        name, spec = step.name, step.spec
        recorded = self.history.steps.get(name)
        if recorded is None:
            self.unrecorded[name] = self.changed[name] = step
            return
        self.unrecorded.pop(name, None)
        was, now = (recorded.kind, recorded.first.target), (spec.kind, spec.target)
        if was != now and spec.kind != "failure":
            self.reject(
                f'Step {name} is recorded as "{" ".join(was).strip()}", '
                f'but the code makes it "{" ".join(now).strip()}".'
            )
            return
        if self.history.is_undoable(name) != (spec.undo is not None):
            self.changed_undos[name] = None
        # The attached signals and warnings went out with the step's record, so later records do not
        # repeat them. But a `due` record carries no signals. If they were dropped after it, a
        # signal that the loser of a race has received would never go back to the buffer.
        if recorded.state != "due":
            step.attached = {}
        if recorded.is_final:
            step.move("end")
            self._make_ready(recorded)
        else:
            step.move("wait" if recorded.state == "waiting" else "resume")
            self.changed[name] = step

    def _make_ready(self, recorded: Recorded) -> None:
        heapq.heappush(self._ready, (recorded.number, recorded.name))
