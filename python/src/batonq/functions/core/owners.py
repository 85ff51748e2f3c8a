"""A record and its key belong to one step.

Steps of one name are matched by their count, which a deployment shifts when it removes or renames
only some of them. The steps that have followed a record show whose it is. Where they do not, the
run pauses.
"""

import json
import math
from collections.abc import Sequence
from typing import NamedTuple

from .cursor import Cursor, base_of, matches_any
from .history import History, Recorded, is_marker
from .step import ACTIONS, POSTS, Request, Step

#: A marker, before the name of a step that has begun under code which declares that name as gone.
#: Its output is that code's `removed`.
_REUSED = "(reused) "


class _Links(NamedTuple):
    size: int
    by_number: dict[int, Recorded]
    by_after: dict[int, list[Recorded]]


class Owners:
    """Of the records of one replay."""

    _cached = _Links(0, {}, {})

    def __init__(self, history: History, cursor: Cursor) -> None:
        #: Names under which a step has taken a record that began earlier, as the older form allows.
        self.moved: set[str] = set()
        self._history = history
        self._cursor = cursor
        #: Removed steps whose followers the code has reached without them.
        self._passed: set[str] = set()
        #: By follower, the record that a step has taken on its evidence.
        self._vouched: dict[str, Recorded] = {}
        self._unmarked: set[Step] = set()

    def is_left_behind(self, name: str, after: int) -> bool:
        """Whether this record is that of a removed step, so a new step takes the next number."""
        recorded = self._history.steps.get(name)
        if recorded is None or not matches_any(name, self._cursor.removed):
            return False
        if name in self._passed:
            return True
        # It may only be late because of an added step, and must not repeat an effect then.
        if recorded.kind in ACTIONS or _holds_signal(recorded) or self._is_marked(name):
            return False
        return self._is_late(recorded, after)

    def claim(self, step: Step) -> str | None:
        """Why its name may be that of another step. Call it before the cursor reaches it."""
        name, cursor = step.name, self._cursor
        if name in cursor.reached or cursor.has_both_names(step.given):
            return f"The code has two steps for the record {name}. Remove its entry from renamed."
        if (vouched := self._vouched.get(name)) and step.after < vouched.number:
            return explain_owner(vouched.name)
        recorded = self._history.steps.get(name)
        if recorded is None and step.cancellation:
            return None
        if recorded and cursor.removed:
            self._pass_causes_of(recorded)
        if matches_any(name, cursor.removed):
            is_own = self._is_marked(name) or self._takes(step, recorded)
            return None if is_own else explain_owner(name)
        if cursor.is_old_name(step.given):
            if recorded is None:
                self._unmarked.add(step)
            return None
        if recorded and step.spec.kind not in POSTS and self._is_late(recorded, step.after):
            self.moved.add(base_of(name))
            if self._was_dropped(recorded):
                return explain_owner(name)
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
        """For a step whose name is declared as removed."""
        spec = step.spec
        if recorded is None:
            self._unmarked.add(step)
            earlier = self._cursor.name_of(step.given, -1)
            if spec.kind in ACTIONS and earlier in self._passed:
                # It may be the removed step itself, moved, and would repeat its effect.
                return False
            return step.name not in self._history.resets
        # The function does not wait for these, so they have no followers.
        if spec.kind == "race":
            return True
        if spec.kind in POSTS and isinstance(spec.work, Request):
            return spec.work.json == recorded.last.output
        if witness := self._witness_of(recorded, self._cursor.removed):
            self._vouched[witness.name] = recorded
            return True
        # A signal that nothing has read is due to the next wait anyway. A deadline is not.
        self._unmarked.add(step)
        is_unread = _holds_signal(recorded) and recorded.number not in self._links.by_after
        has_deadline = recorded.due_ms or spec.for_ms < math.inf
        return is_unread and (recorded.is_final or not has_deadline)

    def _may_be_rolled_back(self, step: Step, recorded: Recorded | None) -> bool:
        """Code without the declaration has outlived it, or is older, and numbers otherwise."""
        steps, kind = self._history.steps, step.spec.kind
        if self._is_marked(step.name):
            if recorded is None or (kind == "step" and not recorded.is_final):
                return True
            cause = step.after < recorded.after and self._links.by_number.get(recorded.after)
            return not self._cursor.is_removed(cause.name) if cause else False
        if recorded or step.name == step.given or kind in POSTS or kind == "race":
            return False
        previous = steps.get(self._cursor.name_of(step.given, -1))
        if previous is None or not self._is_marked(previous.name):
            return False
        removed = json.loads(steps[_REUSED + previous.name].last.output)
        return not self._witness_of(previous, removed if isinstance(removed, list) else ())

    def _was_dropped(self, recorded: Recorded) -> bool:
        """Whether the older form has inferred its removal, and no step has followed it since."""
        if self._history.rules == "durable" or not self._cursor.is_removed(recorded.name):
            return False
        dropped_at = self._history.of(f"(removed) {recorded.name}").number or math.inf
        followers = self._links.by_after.get(recorded.number, ())
        return all(one.first.number < dropped_at for one in followers)

    def _witness_of(self, recorded: Recorded, removed: Sequence[str]) -> Recorded | None:
        """A remaining step that has followed it, with no other of its name before or beside it."""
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
        by_number = self._links.by_number
        cause = by_number.get(recorded.after)
        while cause and cause.name not in self._cursor.reached and cause.name not in self._passed:
            self._passed.add(cause.name)
            cause = by_number.get(cause.after)

    def _is_late(self, recorded: Recorded, after: int) -> bool:
        is_later = after > recorded.after and not recorded.is_added
        return is_later and self._history.is_certain(recorded)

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


def explain_owner(name: str) -> str:
    """The reason of the pause."""
    return (
        f"A record of {base_of(name)} may be that of a removed step, "
        "and the code still has a step of that "
        "name. Roll back, or let older runs keep their path, in place of removed: "
        'if not ctx.patched("change"): the dropped step'
    )
