"""The failures of steps that were delivered to the code, and which of them it has not handled."""

from collections.abc import Collection
from typing import Literal

from .failure import Failure
from .step import Step


class StepFailures:
    """The failed steps of one replay."""

    def __init__(self) -> None:
        #: The failed steps that the code has not awaited. If it never does, they fail the run
        #: although the function has returned.
        self.unseen: dict[Step, Failure] = {}
        #: The awaited steps that have failed after the code had ended. They only give a warning,
        #: because a `gather` that has already raised swallows their errors without a sign.
        self.late: dict[Step, Failure] = {}
        self._all: dict[Step, Failure] = {}

    def add(self, step: Step, failure: Failure, how: Literal["seen", "unseen", "late"]) -> None:
        """`how` is `seen` if the code goes on, and awaits the step."""
        self._all[step] = failure
        if how != "seen":
            (self.late if how == "late" else self.unseen)[step] = failure

    def awaited(self, step: Step) -> None:
        """The code awaits a step, or reads its result."""
        self.unseen.pop(step, None)
        self.late.pop(step, None)

    def unhandled(self, names: Collection[str], is_final: bool) -> None:
        """The failures of these steps have reached a branch that nothing awaits.

        `is_final` says that this also counts for the steps that have failed before the code ended.
        """
        failures = self._all if is_final else self.late
        self.unseen.update({step: one for step, one in failures.items() if step.name in names})
