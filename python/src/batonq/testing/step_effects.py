"""What a server concludes from the records of a run that no operator has repaired.

Servers use step-effects.ts and plan-compensations.ts of the TypeScript SDK.
test/conformance/rules.ci.test.ts holds these functions to the same answers.
"""

from ..functions.core.history import History, Recorded
from ..gen.wire import PlannedUndo

_DONE = ("succeeded", "skipped")


def plan_compensations(history: History, *, is_kept: bool) -> list[PlannedUndo]:
    """Returns the undos, latest effect first. `is_kept` means that the function has succeeded."""
    plan = []
    losers = {name for step in history.steps.values() for name in step.last.losers}
    for step in sorted(history.steps.values(), key=lambda step: -step.number):
        name = step.name
        is_undone = history.of(f"{name}.compensate").state in _DONE
        if not history.is_undoable(name) or is_undone or (is_kept and name not in losers):
            continue
        if step.state != "succeeded" and not history.is_in_doubt(name):
            continue
        has_result = "succeeded" in (step.state, history.of(f"{name}.recover").state)
        if has_result or step.is_undone_by_key:
            plan.append(PlannedUndo(step=name))
        elif step.is_idempotent:
            plan += [PlannedUndo(step=name, is_recovery=True), PlannedUndo(step=name)]
    return plan


def unresolved_steps(history: History, *, is_kept: bool) -> list[str]:
    """The steps of an ended run whose effects may remain, although the run does not want them."""

    def is_unresolved(step: Recorded) -> bool:
        if undo := history.steps.get(f"{step.name}.compensate"):
            is_unsettled = undo.state == "succeeded" and undo.is_undone_by_key and undo.is_in_doubt
            is_settled = undo.state in _DONE and not is_unsettled
        else:
            is_settled = is_kept and step.state in _DONE
        if is_settled or not history.is_undoable(step.name):
            return False
        recovery = history.of(f"{step.name}.recover")
        is_refused = recovery.state == "failed" and recovery.is_in_doubt is False
        return step.state == "succeeded" or (history.is_in_doubt(step.name) and not is_refused)

    return [name for name, step in history.steps.items() if is_unresolved(step)]
