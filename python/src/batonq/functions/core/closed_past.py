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
        if patch := self._cursor.ignored_patch():
            if not is_behind:
                return _explain_patch(patch, self._cursor.is_removed(patch))
            if skipped := self._missed_after(patch):
                return _explain_rollback(patch, skipped)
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

    def _missed_after(self, patch: str) -> list[StepRecord]:
        """The missed steps, if they all follow a patch whose new path the run has taken.

        If a step before the patch is missed, the code may just not have come to its `ctx.patched`
        call, so that step is the better explanation.
        """
        missed = [one.first for one in self._cursor.missed()]
        number = self._history.of(patch).first.number
        if self._cursor.is_removed(patch) or any(one.number < number for one in missed):
            return []
        # The replay stops at the first recorded step after the gap. The code may well have the
        # later ones, so they must not be called removed.
        steps = self._history.steps.items()
        numbers = (one.first.number for name, one in steps if name in self._cursor.reached)
        reached = max(numbers, default=0)
        return [one for one in missed if one.number < reached] or missed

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


def _call_of(marker: str) -> str:
    return f"ctx.patched({json.dumps(marker.removeprefix(PATCH), ensure_ascii=False)})"


def _explain_rollback(marker: str, missed: Sequence[StepRecord]) -> str:
    """Code from before a patch has got a run that took the new path.

    `removed` needs the patch too, or the run would pause again.
    """
    names = [*dict.fromkeys(base_of(one.name) for one in missed), marker]
    return (
        f"The run has taken the new path of {_call_of(marker)}, which this code lacks, as after a "
        "rollback. Start a worker of the newer code, and keep it until such runs have ended.\n"
        "Only if the code has no step in place of those of the new path, which would repeat their "
        f"effect: removed={json.dumps(names, ensure_ascii=False)}"
    )


def _explain_patch(marker: str, is_removed: bool) -> str:
    call = _call_of(marker)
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
        "Go back to the code that ran it, or let older runs keep their path: "
        f"if ctx.patched({now}): new code, else: old code",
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
