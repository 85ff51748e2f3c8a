"""Finds code that departs from the history of its run, and says how to mend that.

The past of a run is closed: the code must create every recorded step, and no new step before one. A
renamed step would otherwise repeat its effect under a new key, and an added check would run after
the payment that it was meant to guard.
"""

import json
import re
from collections.abc import Sequence
from itertools import zip_longest
from typing import Any

from ...gen.wire import StepRecord
from .cursor import PATCH, base_of
from .history import IsCodeChanged
from .kept_effects import KeptEffects, offer_to_accept, shifted_loop
from .replay import Replay
from .step import Step

#: These shorten the table in the reason of a pause. The server cuts a reason at 1,000 characters,
#: and the advice comes after the table. They do not bound the whole reason: its other lines have
#: the names in full, so very long names can still push the advice out.
_ROWS_MAX = 3
_NAME_CHARACTERS_MAX = 40
_NOT_DETERMINISTIC = (
    "The code version has not changed, so the function is probably not deterministic. "
    "Read random numbers, the time and outside data only in steps."
)


class ClosedPast:
    """No step may start before a recorded one."""

    #: The latest replay tick in which the code has created a recorded step, and that step. All
    #: earlier ticks are the closed past.
    _closed_turn = 0
    _closing = ""

    def __init__(
        self, replay: Replay[Any], effects: KeptEffects, is_code_changed: IsCodeChanged
    ) -> None:
        self._is_code_changed = is_code_changed
        self._replay = replay
        self._history = replay.history
        self._cursor = replay.cursor
        self._effects = effects

    def created(self, step: Step) -> None:
        """The code has created a step."""
        recorded = self._history.steps.get(step.name)
        if recorded and step.turn > self._closed_turn and self._history.is_certain(recorded):
            self._closed_turn, self._closing = step.turn, step.name

    def departure(self, instead: str, *, has_raised: bool) -> str | None:
        """Why the run must pause. `instead` is what the code does if it has no new step.

        Call it when no record is left to deliver.
        """
        history, unrecorded = self._history, self._replay.unrecorded.values()
        is_behind = self._cursor.first_missed() is not None
        # While a step is missed, the code may just not have come to its `ctx.patched` call, so the
        # missed step is the better explanation.
        if not is_behind and (patch := self._cursor.ignored_patch()):
            return _explain_patch(patch, self._cursor.is_removed(patch))
        # An optimisation for the usual case: without a repair, only a missed step or an unrecorded
        # step in the past can be a departure.
        may_intrude = unrecorded and next(iter(unrecorded)).turn < self._closed_turn
        if not (is_behind or may_intrude or history.resets):
            return None
        # A cancelled step never starts, and a step with a reset was there before its repair.
        # Neither was added by a deployment.
        added = [s for s in unrecorded if not s.cancellation and s.name not in history.resets]
        # After a repair, unchanged code may rightly take another path.
        is_same = not history.resets and self._is_code_changed() is False
        if is_behind:
            missed = [one.first for one in self._cursor.missed()]
            return _explain(missed, added, instead, may_be_removed=not has_raised, is_same=is_same)
        # No step is missed here. A new step that the code awaits before a recorded one leaves that
        # one missed, and was caught above. Only this check catches a new step that runs beside the
        # recorded ones. Suppose that a run has recorded `reserve` and then `charge`, and that a
        # deployment starts `check` beside `reserve`, without awaiting it before `charge`. The
        # replay reaches both records. Without a pause, `check` would start after the charge,
        # although the code starts it before.
        # A crash cannot leave such a step without a record, because the scheduler records all older
        # open steps before a later one.
        for step in added:
            if step.turn < self._closed_turn and not self._replaces(step):
                return _explain(
                    [history.of(self._closing).first], [step], may_be_renamed=False, is_same=is_same
                )
        if shifted := shifted_loop(self._replay):
            return shifted
        if dead_end := self._effects.dead_end():
            effect, step = dead_end
            return offer_to_accept(self._replay, f"{_explain([effect.first], [step])}\n", effect)
        return None

    def _replaces(self, step: Step) -> bool:
        """Whether a step is created where a removed step was.

        It may then have followed that step, and only looks early without it. Without this
        exception, a run in which another branch has gone on would pause, although the code declares
        the removal.
        """
        cursor = self._cursor
        return any(
            one.after == step.after and cursor.is_removed(one.name) for one in cursor.unused()
        )


def _explain_patch(marker: str, is_removed: bool) -> str:
    call = f"ctx.patched({json.dumps(marker.removeprefix(PATCH), ensure_ascii=False)})"
    if is_removed:
        return (
            f"The run has taken the old path of {call}, which the code has dropped. "
            "Put it back until such runs have ended."
        )
    return (
        f"The run has taken the new path of {call}, but the code does not ask for it. "
        "Deploy code that does.\n"
        "Only if the new path is now the only one: "
        f"removed=[{json.dumps(marker, ensure_ascii=False)}]"
    )


def _explain(
    recorded: Sequence[StepRecord],
    added: Sequence[Step],
    instead: str = "",
    *,
    may_be_renamed: bool = True,
    may_be_removed: bool = True,
    is_same: bool = False,
) -> str:
    left = ["recorded", *(one.name[:_NAME_CHARACTERS_MAX] for one in recorded[:_ROWS_MAX])]
    right = [one.name[:_NAME_CHARACTERS_MAX] for one in added[:_ROWS_MAX]] or [instead]
    width = max(map(len, left))
    pairs = zip_longest(left, ["new code", *right], fillvalue="")
    old, step = recorded[0], added[0] if added else None
    was, now = (
        json.dumps(re.sub(r"~\d+$", "", name), ensure_ascii=False)
        for name in (old.name, step.name if step else "change")
    )
    what = f"starts {step.name} before" if step else "does not reach"
    lines = [
        f"The code {what} the recorded step {old.name}.",
        *(f"  {one:<{width}} | {other}".rstrip() for one, other in pairs),
        *([_NOT_DETERMINISTIC] if is_same else []),
        f"Roll back, or let older runs keep their path: if ctx.patched({now}): new code, "
        "else: old code",
    ]
    # `renamed` and `removed` apply to all steps of a name. Neither fits a step such as `pay~2`,
    # because the code still has the first `pay`.
    if base_of(old.name) != old.name:
        return "\n".join(lines)
    if step is None and may_be_removed:
        lines.append(f"Only if the code no longer has any step named {was}: removed=[{was}]")
    elif step and may_be_renamed and step.spec.kind == old.kind != "signal" and was != now:
        lines.append(
            f"Only if the code no longer has {was}, and {now} is that step: "
            f"renamed={{{was}: {now}}}"
        )
    return "\n".join(lines)
