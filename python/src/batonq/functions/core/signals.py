"""Tracks which signals a function has read, so that none is lost.

The server gives a signal to one wait only, even if the code has given up on that wait. A delivered
signal counts as read if the code has awaited the wait, and the wait was not cancelled.

- A signal that reaches the loser of a `ctx.race` goes back to the server's buffer, with the record
  of the race.
- The signals of waits that the code never awaited are reported as unread when the function ends.
- If the code awaits a wait, goes on without it, and does not react to its signal, the signal may be
  lost. A further wait of that name could then wait for ever, so the lifecycle fails or pauses the
  run.
"""

from collections.abc import Sequence

from ...gen.wire import ReturnedSignal
from .history import History
from .step import ACTIONS, Step

_RIGHT_FORMS = (
    'To race, use ctx.race("name", {"key": ctx.wait_for(...), ...}). '
    "To wait beside other steps, await the wait after them."
)


class Signals:
    """The signals of one replay. `Lifecycle` calls its methods as events happen."""

    #: The wait that the latest delivery has made doubtful. If the code reacts before the next
    #: delivery, it has read the signal after all.
    _latest: Step | None = None
    _moved_turn = 0

    def __init__(self, history: History) -> None:
        self._history = history
        #: The waits whose signals, also those that are still to come, go back to the buffer.
        self.unread: dict[str, None] = {}
        #: Cancelled waits that have not ended, with the races that they have lost. A signal can
        #: reach one before its cancellation does, and no later wait may start until it is back.
        self.losing: dict[Step, Step] = {}
        #: The latest replay tick in which the code has awaited each open wait.
        self._awaited_turns: dict[Step, int] = {}
        #: By name, the waits that the function went past, and to whose signals it has not reacted.
        #: The code may have given up on such a wait, and its signal is lost. The wait may also be
        #: in a `gather`, which is harmless, but the two look the same from here.
        self._doubtful: dict[str, Step] = {}
        #: By name, the warning for the next wait after a signal that a loser has read.
        self._spent: dict[str, str] = {}

    def doubt(self, given: str | None = None) -> str | None:
        """Why a signal could be lost by another wait named `given`, or with None by the end."""
        step = self._doubtful.get(given) if given else next(iter(self._doubtful.values()), None)
        if step is None:
            return None
        return (
            f"The function went on while {step.name} was open, and did not react when its signal "
            f"came, so that may be lost. {_RIGHT_FORMS}"
        )

    def moved(self, turn: int, step: Step | None) -> None:
        """The code has created a step, or has ended."""
        self._moved_turn = turn
        if self._latest:
            self._doubtful.pop(self._latest.given, None)
        if step and step.spec.kind == "signal":
            self.unread[step.name] = None
            if warning := self._spent.pop(step.given, None):
                step.attached = {**step.attached, "warning": warning}

    def read_by_loser(self, steps: Sequence[Step], race: str) -> None:
        """Prepares a warning about the signals that a branch had read before it lost a race.

        The code has seen them and may have kept them, so they cannot go back to the buffer.
        """
        # A branch that has acted after a signal, or has waited for the next one, has used that
        # signal. It needs no warning.
        later: set[str] = set()
        for step in reversed(steps):
            if step.spec.kind in ACTIONS:
                return
            is_read = step.state == "settled" and self._history.of(step.name).state == "succeeded"
            if step.spec.kind == "signal" and is_read and step.given not in later:
                self._spent[step.given] = (
                    f"{step.name} was read by a function that then lost the race {race}, so later "
                    "waits do not get it. To use it again, create its wait before the race, and "
                    "pass keep."
                )
            later.add(step.given)

    def awaited(self, step: Step, turn: int) -> None:
        """The code awaits a step, or reads its result."""
        if step.spec.kind != "signal":
            return
        if step.state != "settled":
            self._awaited_turns[step] = turn
        elif not step.cancellation:
            self._account_for(step)

    def delivered(self, step: Step | None) -> None:
        """A record was delivered. `step` is None if the record is a stop."""
        self._latest = None
        if step is None:
            return
        awaited_turn = self._awaited_turns.pop(step, None)
        if race := self.losing.pop(step, None):
            self._give_back(step, race)
        elif awaited_turn is not None and not step.cancellation:
            self.unread.pop(step.name, None)
            # The signal is doubtful only if the code has gone on in a later tick than the one in
            # which it awaited this wait. Code that has not gone on is still waiting here. Suppose
            # that a `gather` has a wait and a slow step, and that the signal comes first. Without
            # this test, the signal would count as lost, and the next wait of that name would fail
            # or pause the run.
            if awaited_turn < self._moved_turn and self._history.of(step.name).state == "succeeded":
                self._latest = self._doubtful[step.given] = step

    def lost(self, step: Step, race: Step) -> None:
        """A race has cancelled the step."""
        if step.spec.kind not in ("signal", "approval"):
            return
        if step.state == "settled":
            self._give_back(step, race)
        else:
            self.losing[step] = race

    def _account_for(self, step: Step) -> None:
        self.unread.pop(step.name, None)
        if self._doubtful.get(step.given) is step:
            del self._doubtful[step.given]

    def _give_back(self, step: Step, race: Step) -> None:
        """Attaches what a losing wait has received to the record of its race.

        The server then buffers the signal in the same commit.
        """
        self._account_for(step)
        recorded = self._history.of(step.name)
        if not (payload := recorded.last.output):
            return
        if step.spec.kind == "signal":
            own = ReturnedSignal(name=step.spec.target, payload=payload, arrival=recorded.arrival)
            race.attached = {**race.attached, "returned": [*race.attached.get("returned", ()), own]}
        else:
            # An approval does not go back: a later request may be about something else, and must
            # not inherit the decision.
            warning = f"{step.name} was approved just after it had lost the race {race.name}."
            race.attached = {**race.attached, "warning": warning}
