"""Reads the histories of the older form, `@workflow`, which the SDKs had up to release 0.5.

Their `rules` are `strict` or `lenient`, or absent. Names, keys and the order of delivery are those
of `@durable`, so an ordinary history replays unchanged, and the next record of a step gives it the
rules `durable`. This file finds the records that the older form has made by other rules.

Until a replay has reached every record without a problem, it writes nothing, and each problem
pauses the run. So corrected code can still adopt the run.
"""

import math

from .history import FAILURE, HALT, STOP, UNWIND, History
from .step import Step

#: This text comes first in the reason of a pause, because the server cuts off a long reason.
NOT_ADOPTED = (
    "The run has begun with @workflow, and @durable cannot continue it. "
    "See docs/upgrading.md#runs-of-the-older-function-form.\n"
)


def obstacle_in(history: History) -> str | None:
    """Why no code can follow this history.

    The steps that a repair has discarded do not count, because no replay gets their records.
    """
    # A stop to which no code has reacted is no obstacle: the run is then where it would be if the
    # stop had come after its adoption.
    stop = history.of(STOP).number or math.inf
    arrivals: set[int] = set()
    for name, step in history.steps.items():
        # After a stop, the older form has given the code no results, and may have let any step
        # start. It has also planned its own compensations.
        if name in (FAILURE, UNWIND, HALT) or step.first.compensates or step.after >= stop:
            return "It has begun to clean up or to compensate."
        # The older form did not record a race's losers, so their effects would not be undone.
        if step.kind == "race":
            return f"It has recorded the race {name}."
        if step.state == "cancelled" and step.number < stop:
            return f"It has cancelled the step {name}."
        if step.first.is_added or name.startswith(("(removed) ", "(threw after) ")):
            return f"It has gone on under changed code, which has left the record {name}."
        if step.kind == "signal" and step.arrival:
            # Both waits would give the signal to the code.
            if step.arrival in arrivals:
                return f"It has passed a signal on to {name}."
            arrivals.add(step.arrival)
    return None


def obstacle_at(history: History, step: Step) -> str | None:
    """Why this code cannot take a step over.

    The older form repeats an attempt that was lost or has failed, unless the step forbids that.
    `@durable` does so for a step with a compensation only if it is declared idempotent. It would
    fail a run that the old code can finish.
    """
    recorded = history.of(step.name)
    is_repeated = recorded.kind == "step" and not recorded.is_final
    is_forbidden = step.spec.is_idempotent is False and recorded.is_idempotent is not False
    if is_repeated and is_forbidden and history.is_in_doubt(step.name):
        return f"Step {step.name} needs another attempt, and is not declared idempotent."
    return None
