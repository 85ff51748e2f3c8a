"""`ctx.race`. The order of the branches' records decides a race, whose own record comes later."""

import asyncio
import json
from collections.abc import Collection, Mapping
from dataclasses import replace
from typing import Any, NamedTuple, Protocol

from ..json_text import to_json
from .core.lifecycle import Lifecycle
from .core.step import Request, Spec
from .loop import ReplayLoop
from .program import RaceResult
from .scope import Branch, current_scope, start_branch
from .step_future import first_of, step_of


class Racing(Protocol):
    """What a race needs of `DurableProgram`."""

    loop: ReplayLoop
    lifecycle: Lifecycle[Any]

    def open(self, given: str, spec: Spec) -> Any: ...
    def decide(self, given: str, spec: Spec, losers: list[Any]) -> object: ...
    def call_off(self, name: str, steps: list[Any]) -> None: ...


class _Runner(NamedTuple):
    """One side of a race: a `step`, a coroutine with its `branch`, or else a task in `keep`."""

    future: asyncio.Future[Any]
    step: Any = None
    branch: Branch | None = None


async def race(
    program: Racing, name: str, branches: Mapping[str, Any], keep: Collection[str]
) -> RaceResult:
    """Records the first branch that settles, and cancels the others except those in `keep`."""
    loop, lifecycle, replay = program.loop, program.lifecycle, program.lifecycle.replay
    for key, given in branches.items():
        if asyncio.isfuture(given) and not step_of(given) and key not in keep:
            raise loop.misuse(
                f"The branch {key} of race {name} has started by itself, so its steps cannot be "
                "undone if it loses. Pass a coroutine or a function, not a task."
            )
    runners = {key: _enter(program, given) for key, given in branches.items()}

    def losers_beside(winner: str | None) -> list[Any]:
        others = (one for key, one in runners.items() if key != winner and key not in keep)
        return [step for one in others for step in _lose(one)]

    try:
        first = await first_of(loop, replay, {key: one.future for key, one in runners.items()})
    except asyncio.CancelledError:
        if not loop.is_dropped and not _is_cancelled(lifecycle):
            program.call_off(replay.name_of(name), losers_beside(None))
        raise
    if _is_cancelled(lifecycle):
        return RaceResult(first, await runners[first].future)
    output = replay.history.of(replay.name_of(name)).last.output
    winner = json.loads(output) if output else first
    if winner not in runners:
        replay.reject(f"Race {name} was won by {winner}, but the code no longer has that branch.")
        await loop.create_future()
    for key, one in runners.items():
        if one.branch and key != winner and key not in keep:
            lifecycle.branch_lost(one.branch.steps, name)
    step = runners[winner].step
    decisive = replay.history.steps.get(step.name if step else "") or lifecycle.delivered
    spec = Spec("race", Request(to_json("winner", winner)))
    spec.arrival = decisive.arrival if decisive else None
    program.decide(name, spec, losers_beside(winner))
    return RaceResult(winner, await runners[winner].future)


def _is_cancelled(lifecycle: Lifecycle[Any]) -> bool:
    """Whether a stop or an outer race has cancelled all branches."""
    is_cleanup, outer, _ = current_scope.get()
    return bool(lifecycle.stop_reason and not is_cleanup) or any(one.is_lost for one in outer)


def _enter(program: Racing, given: Any) -> _Runner:
    if not asyncio.isfuture(given):
        task, branch = start_branch(program.loop, given)
        return _Runner(task, branch=branch)
    if not (original := step_of(given)):
        return _Runner(given)
    step = original.successor or original
    # A wait that has lost an earlier race is opened again, with its original deadline.
    if step.cancellation == "race" and step.spec.kind in ("sleep", "signal"):
        due_ms = program.lifecycle.replay.history.of(step.name).due_ms or step.spec.due_ms
        step = original.successor = program.open(step.given, replace(step.spec, due_ms=due_ms))
    return _Runner(step.future, step)


def _lose(runner: _Runner) -> list[Any]:
    """Marks the runner as lost, and returns its steps that must be cancelled or undone."""
    if runner.branch is None:
        return [runner.step]
    runner.branch.is_lost = True
    return [step for step in runner.branch.steps if step.state != "settled" or step.spec.undo]
