"""Makes sure that a record and its idempotency key stay with the step that made them.

Steps of one name are matched by their count: `pay`, `pay~2`. Suppose that a deployment removes the
first of two `pay` steps, and declares `removed=["pay"]`. The remaining step is now counted first.
With the first record, it would return another payment's result and never pay. After a rollback, the
reverse shift can make it pay twice.

The evidence is in the followers of a record: the steps that the code created when that record was
delivered (their `after` is its number). Where the followers do not show which step owns a record,
the run pauses.

This matters where code declares `removed` or `renamed`, and where earlier code of the run has done
so.
"""

import json
import math
from collections.abc import Sequence
from typing import NamedTuple

from .cursor import Cursor, base_of, matches_any
from .history import History, Recorded, is_marker
from .step import ACTIONS, POSTS, Request, Step

#: The prefix of a marker for a step that has begun under code which declares its name as removed,
#: or as an old name. The marker shows that the record belongs to the remaining step. Its output is
#: that code's `removed`.
_REUSED = "(reused) "


class _Links(NamedTuple):
    size: int
    by_number: dict[int, Recorded]
    by_after: dict[int, list[Recorded]]


class Owners:
    """Decides, for one replay, which step owns each record."""

    _cached = _Links(0, {}, {})

    def __init__(self, history: History, cursor: Cursor) -> None:
        self._history = history
        self._cursor = cursor
        #: The recorded steps that the code has bypassed: it has reached their followers without
        #: creating them.
        self._passed: set[str] = set()
        #: For each witness (see `_witness_of`), the record that a step was given because this
        #: witness follows it.
        self._vouched: dict[str, Recorded] = {}
        self._unmarked: set[Step] = set()

    def is_left_behind(self, name: str, after: int) -> bool:
        """Whether this record is that of a removed step, so a new step takes the next number."""
        recorded = self._history.steps.get(name)
        if recorded is None or not matches_any(name, self._cursor.removed):
            return False
        if name in self._passed:
            return True
        # A step that is created later than its record was is usually another step. But it may be
        # the same one, behind an added step. With the next number, it would repeat its effect or
        # lose its signal, so these records are not skipped. Nor is one with `(reused)`.
        if recorded.kind in ACTIONS or _holds_signal(recorded) or self._is_marked(name):
            return False
        return self._is_late(recorded, after)

    def claim(self, step: Step) -> str | None:
        """Why the run must pause, if a new step's name may be that of another step.

        Call it before the cursor reaches the step.
        """
        name, cursor = step.name, self._cursor
        if name in cursor.reached or cursor.has_both_names(step.given):
            return f"The code has two steps for the record {name}. Remove its entry from renamed."
        # An earlier step was given a record because this step followed that record. But the code
        # creates this step before the record is delivered, so the evidence was wrong. No step is
        # missed in that case, so without this pause the remaining `pay` could return the result of
        # the removed one, and never pay.
        if (vouched := self._vouched.get(name)) and step.after < vouched.number:
            return _explain_owner(vouched.name)
        recorded = self._history.steps.get(name)
        # This step is refused, so it uses no record and no key.
        if recorded is None and step.cancellation:
            return None
        if recorded and cursor.removed:
            self._pass_causes_of(recorded)
        if matches_any(name, cursor.removed):
            is_own = self._is_marked(name) or self._takes(step, recorded)
            return None if is_own else _explain_owner(name)
        # The code has renamed one step of this name and kept another. The marker lets the code of a
        # rollback see that the count has shifted.
        if cursor.is_old_name(step.given):
            if recorded is None:
                self._unmarked.add(step)
            return None
        if not self._may_be_rolled_back(step, recorded):
            return None
        return (
            f"The run has used the name {base_of(name)} under code that declares it as removed or "
            f"renamed, so {name} may be another step here. Deploy code with that declaration."
        )

    def begin(self, step: Step) -> bool:
        """The step is about to start or be cancelled. Returns whether a marker must precede it."""
        if step not in self._unmarked:
            return False
        self._unmarked.remove(step)
        self._cursor.mark(_REUSED + step.name, json.dumps(list(self._cursor.removed)).encode())
        return True

    def _takes(self, step: Step, recorded: Recorded | None) -> bool:
        """Whether a step may have this name, although the code declares the name as removed."""
        spec = step.spec
        if recorded is None:
            self._unmarked.add(step)
            earlier = self._cursor.name_of(step.given, -1)
            if spec.kind in ACTIONS and earlier in self._passed:
                # The code has bypassed the previous record of this name. This may be that same
                # step, moved down, and it would repeat its effect.
                return False
            # A discarded step of this name may be the removed one, and this step would inherit its
            # key.
            return step.name not in self._history.resets
        # The function does not wait for the records of races, replies and published values, so they
        # have no followers that could be evidence.
        if spec.kind == "race":
            return True
        if spec.kind in POSTS and isinstance(spec.work, Request):
            return spec.work.json == recorded.last.output
        if witness := self._witness_of(recorded, self._cursor.removed):
            self._vouched[witness.name] = recorded
            return True
        # Without a witness, only a wait for a signal may take the record: a signal that no step has
        # followed would go to the next wait anyway. That does not hold for an open wait with a
        # timeout, because the deadline may be that of the removed step.
        self._unmarked.add(step)
        is_unread = _holds_signal(recorded) and recorded.number not in self._links.by_after
        has_deadline = recorded.due_ms or spec.for_ms < math.inf
        return is_unread and (recorded.is_final or not has_deadline)

    def _may_be_rolled_back(self, step: Step, recorded: Recorded | None) -> bool:
        """Whether a step of code without the declaration may collide with a `(reused)` step.

        Such code is either newer, and has dropped a declaration that it no longer needs, or it is
        the older code after a rollback. In the older code, the marked number belongs to the removed
        step, and the remaining step would run again under the next number.
        """
        steps, kind = self._history.steps, step.spec.kind
        if self._is_marked(step.name):
            # This step would run its code under the key of the marked step, so a provider could
            # answer it with the result of the other payment.
            if recorded is None or (kind == "step" and not recorded.is_final):
                return True
            # The marked step followed the step `cause`, but the code creates this one before
            # `cause` has ended, so it may be the removed step. If the code awaits it before it
            # creates `cause`, then `cause` is missed, and the run pauses anyway. Only this check
            # catches older code that starts the removed `pay` beside `cause`. That `pay` would get
            # the result of the other payment, and the code could send a receipt for a payment that
            # was never made. The check below comes too late for that, because it acts only at
            # `pay~2`.
            # Newer code that declares `cause` as removed rightly creates the marked step earlier,
            # and does not pause.
            cause = step.after < recorded.after and self._links.by_number.get(recorded.after)
            return not self._cursor.is_removed(cause.name) if cause else False
        # What is left to check is a new, numbered step directly after a marked one. Suppose that
        # the older code has two `pay` steps in a row. The first has taken the marked record, and
        # `pay~2` would make that same payment again under a new key. So the run pauses, unless a
        # witness shows that the run has gone on from the marked record to other steps.
        if recorded or step.name == step.given or kind in POSTS or kind == "race":
            return False
        previous = steps.get(self._cursor.name_of(step.given, -1))
        if previous is None or not self._is_marked(previous.name):
            return False
        removed = json.loads(steps[_REUSED + previous.name].last.output)
        return not self._witness_of(previous, removed if isinstance(removed, list) else ())

    def _witness_of(self, recorded: Recorded, removed: Sequence[str]) -> Recorded | None:
        """A witness that a record belongs to the remaining step of its name.

        That is a follower which the code still has, directly or behind removed steps. If another
        unmarked step of the same name is among those followers, the record may be that of either,
        and there is no witness.
        """
        causes, witnesses = [recorded], []
        for cause in causes:
            for one in self._links.by_after.get(cause.number, ()):
                if self._is_marked(one.name):
                    witnesses.append(one)
                elif base_of(one.name) == base_of(recorded.name):
                    return None
                else:
                    (causes if matches_any(one.name, removed) else witnesses).append(one)
        return witnesses[0] if witnesses else None

    def _pass_causes_of(self, recorded: Recorded) -> None:
        """The code has reached this record.

        Notes the steps that once led to it, and that the code has not created, as bypassed.
        """
        by_number = self._links.by_number
        cause = by_number.get(recorded.after)
        while cause and cause.name not in self._cursor.reached and cause.name not in self._passed:
            self._passed.add(cause.name)
            cause = by_number.get(cause.after)

    def _is_late(self, recorded: Recorded, after: int) -> bool:
        """Whether the code creates a step after a later delivery than the one of its record."""
        return after > recorded.after and self._history.is_certain(recorded)

    def _is_marked(self, name: str) -> bool:
        return _REUSED + name in self._history.steps

    @property
    def _links(self) -> _Links:
        steps = self._history.steps
        if self._cached.size != len(steps):
            self._cached = links = _Links(len(steps), {}, {})
            for step in steps.values():
                if not is_marker(step.name) and not step.first.compensates:
                    links.by_number[step.number] = step
                    links.by_after.setdefault(step.after, []).append(step)
        return self._cached


def _holds_signal(recorded: Recorded) -> bool:
    return recorded.kind == "signal" and recorded.state in ("waiting", "succeeded")


def _explain_owner(name: str) -> str:
    """The reason of the pause."""
    return (
        f"A record of {base_of(name)} may be that of a removed step, "
        "and the code still has a step of that "
        "name. Go back to the code that ran it, or let older runs keep their path, "
        "in place of removed: "
        'if not ctx.patched("change"): the dropped step'
    )
