"""Finds the results that an operator has given in a retry."""

from typing import Any

from .history import is_marker
from .replay import Replay
from .step import ACTIONS


def correctable_steps(replay: Replay[Any]) -> list[str]:
    """The steps that the code has reached, and whose results an operator has given.

    Only those that no step has followed count, because only their results can still be corrected by
    another retry.
    """
    history, reached = replay.history, replay.cursor.reached
    if not history.last_reset:
        return []
    followed = {step.after for step in history.steps.values()}
    names = []
    for name, step in history.steps.items():
        reset = history.resets.get(name)
        # A given result directly follows its reset. Work that has really run has an attempt, or a
        # request between its reset and its result.
        is_given = not step.attempts and reset is not None and reset.number == step.number - 1
        has_result = step.state == "succeeded" and step.kind in ACTIONS and not is_marker(name)
        if is_given and has_result and name in reached and step.number not in followed:
            names.append(name)
    return names
