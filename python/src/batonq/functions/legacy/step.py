"""A step of the older form, with what its runtime infers about it."""

from __future__ import annotations

import math
from collections.abc import Callable
from typing import Any, Literal

from ...gen.wire import NewStepRecord
from ..core.step import WAITS
from ..loop import BranchTask
from ..step_future import FutureStep, Use

#: Its run was stopped, its race or task has dropped it, or a later wait has taken its name.
Cancellation = Literal["stop", "race", "replaced"]


class LegacyStep(FutureStep):
    """Its replay sets `task`, `lost_tasks` and `on_abandon`."""

    task: BranchTask | None
    #: Tasks that have lost a race, and go on.
    lost_tasks: set[BranchTask]
    on_abandon: Callable[[LegacyStep], bool]
    #: `undeclared`: created after a stop. `presumed`: a stop has found it reacting to a failure.
    cleanup: Literal["declared", "undeclared", "presumed"] | None = None
    #: It was open when its function raised. It runs to its end, and then raises `Cancelled`.
    may_finish = False
    #: `lost`: nothing can use its result. `maybe`: it has lost a race, and can still be awaited.
    loss: Literal["lost", "maybe"] | None = None
    #: How often the function has awaited it or read its result.
    observers = 0
    is_added = False
    #: It was added to the past of a stopped run, and does not run.
    is_passed_over = False
    #: `asyncio.wait` has returned without it.
    is_left_pending = False
    #: The function went on while it was open, and created no step when it ended.
    is_bypassed = False
    #: Of a signal: how many steps had been opened when its code first awaited something.
    opened_count = math.inf
    #: Of a signal: the wait before it, until it is known whether the function has read that one.
    previous: LegacyStep | None = None
    #: Of a wait that has lost a race: the one that continues it in a later race.
    successor: LegacyStep | None = None
    #: Of a signal: a race has put it back into the buffer.
    is_returned = False

    @property
    def is_work(self) -> bool:
        return self.spec.kind not in WAITS or self.cleanup == "declared"

    @property
    def has_lost(self) -> bool:
        """Whether it has lost a race, or belongs to a task that has."""
        task = self.task
        while task and task not in self.lost_tasks:
            task = task.parent
        return self.loss is not None or task is not None

    def used(self, how: Use, callback: object = None) -> None:
        if how == "release":
            self.is_left_pending |= not self.future.done()
        elif how != "resume":
            self.observers += 1

    def abandon(self) -> bool:
        return self.on_abandon(self)

    def record(self, state: str, **fields: Any) -> NewStepRecord:
        self.is_cleanup = self.cleanup is not None
        return super().record(state, is_added=self.is_added or None, **fields)
