"""Reads the histories of rules.ci.test.ts, and prints what the Python SDK concludes from each."""

import json
import re
import sys

from batonq.functions.core.history import History
from batonq.gen.wire import StepRecord
from batonq.testing.step_effects import plan_compensations, unresolved_steps
from batonq.worker.outcome import LOST_RESULTS


def answers_of(records):
    history = History()
    for record in records:
        fields = {re.sub("([A-Z])", r"_\1", name).lower(): one for name, one in record.items()}
        history.add(StepRecord(**fields))
    return {
        "states": [f"{name} {step.state}" for name, step in history.steps.items()],
        "inDoubt": sorted(filter(history.is_in_doubt, {*history.steps, *history.resets})),
        "endings": [ending_of(history, is_kept=is_kept) for is_kept in (False, True)],
    }


def ending_of(history, *, is_kept):
    plan = plan_compensations(history, is_kept=is_kept)
    return {
        "unresolved": unresolved_steps(history, is_kept=is_kept),
        "plan": [[one.step, one.is_recovery] for one in plan],
    }


answers = [answers_of(records) for records in json.load(sys.stdin)]
json.dump({"lostResults": LOST_RESULTS, "answers": answers}, sys.stdout)
