"""`ctx.race` of the older form. The function goes on only when the race is recorded."""

import asyncio
import json
from collections.abc import Collection, Mapping
from dataclasses import replace
from typing import Any, NamedTuple

from ..core.step import Spec, Value
from ..loop import BranchTask
from ..program import RaceResult
from ..scope import Branch, outlast, start_branch, watch_for_stop
from ..step_future import first_of, step_of
from .replay import LegacyReplay
from .step import LegacyStep
from .unread_signals import signal_of


class _Runner(NamedTuple):
    """A step, a coroutine with its branch, or with neither a task that goes on if it loses."""

    future: asyncio.Future[Any]
    step: LegacyStep | None = None
    branch: Branch | None = None


async def race(
    replay: LegacyReplay, name: str, branches: Mapping[str, Any], keep: Collection[str]
) -> RaceResult:
    """Records the first branch that settles, and cancels the others except those in `keep`."""
    history = replay.history
    raise_if_stopped = watch_for_stop(lambda: replay.stop_reason)
    runners = {key: _enter(replay, given) for key, given in branches.items()}
    own = {key: runner for key, runner in runners.items() if key not in keep}
    losers: list[LegacyStep] = []
    try:
        first = await first_of(
            replay.loop, replay, {key: one.future for key, one in runners.items()}
        )
        decisive = runners[first].step or replay.delivered
        recorded = history.of(replay.name_of(name))
        expected = json.loads(recorded.last.output or "null") or first
        for key, runner in own.items():
            if key != expected:
                losers += [
                    s for s in _drop(replay, runner) if s.spec.kind in ("signal", "approval")
                ]
        # A signal can reach a loser before its cancellation does. The next wait must get it.
        if losers:
            await asyncio.wait([step.future for step in losers])
        if not recorded.state:
            raise_if_stopped()
        arrival = history.of(decisive.name).arrival if decisive else None
        decision = _decide(replay, name, first, arrival, losers)
    except BaseException as error:
        await _call_off(replay, own.values(), losers, error)
        raise
    try:
        winner = await decision.future
    except BaseException as error:
        if history.of(decision.name).state != "succeeded":
            for step in losers:
                step.is_returned = False
        await _call_off(replay, own.values(), losers, error)
        raise
    if winner not in runners:
        replay.reject(f"Race {name} was won by {winner}, but the code no longer has that branch.")
        await replay.loop.create_future()
    return RaceResult(winner, await runners[winner].future)


def _enter(replay: LegacyReplay, given: Any) -> _Runner:
    if not asyncio.isfuture(given):
        task, branch = start_branch(replay.loop, given)
        return _Runner(task, branch=branch)
    if not (original := step_of(given)):
        return _Runner(given)
    step = original.successor or original
    recorded = replay.history.of(step.name)
    is_timer = step.spec.kind == "sleep" and step.cancellation == "race"
    # A wait that has lost an earlier race goes on, until the same instant.
    if step.is_returned or (is_timer and recorded.state != "succeeded"):
        spec = replace(step.spec, due_ms=recorded.first.due_ms or step.spec.due_ms)
        step = original.successor = replay.create(step.given, spec)
    return _Runner(step.future, step)


def _drop(replay: LegacyReplay, loser: _Runner) -> list[LegacyStep]:
    """Returns the steps that it has cancelled."""
    if loser.step:
        loser.step.loss = loser.step.loss or "maybe"
        replay.cancel(loser.step, "race")
        return [loser.step]
    if loser.branch:
        loser.branch.is_lost = True
        for step in loser.branch.steps:
            step.loss = "lost"
            replay.cancel(step, "race")
        return [step for step in loser.branch.steps if step.name in replay.open]
    futures = [loser.future]
    for future in futures:
        if isinstance(future, BranchTask):
            replay.lost_tasks.add(future)
        elif step := step_of(future):
            step.loss = step.loss or "maybe"
        # The members of a `gather`.
        futures += getattr(future, "_children", ())
    return []


def _decide(
    replay: LegacyReplay, name: str, first: str, arrival: int | None, losers: list[LegacyStep]
) -> LegacyStep:
    signals = [step for step in losers if step.spec.kind == "signal"]
    returned = [signal for step in signals for signal in signal_of(replay, step)]
    value = Value(json.dumps(first, ensure_ascii=False).encode())
    decision = replay.create(name, Spec("race", value, arrival=arrival))
    decision.attached = {"returned": returned}
    for step in losers:
        if step.spec.kind == "signal":
            step.is_returned = True
        elif replay.history.of(step.name).state == "succeeded":
            # A later request may be about something else, so the approval cannot pass to it.
            warning = f"{step.name} was approved just after it had lost the race {name}."
            decision.attached = {"returned": returned, "warning": warning}
    return decision


async def _call_off(
    replay: LegacyReplay,
    runners: Collection[_Runner],
    losers: list[LegacyStep],
    error: BaseException,
) -> None:
    """The race has itself been cancelled, so nothing reads the results of its branches."""
    if replay.loop.is_dropped:
        return
    steps = losers + [runner.step for runner in runners if runner.step]
    steps += [step for runner in runners if runner.branch for step in runner.branch.steps[-1:]]
    for step in steps:
        if step.spec.kind == "signal" and step.future.done():
            step.cancellation = "race"
    if isinstance(error, asyncio.CancelledError):
        for runner in runners:
            _drop(replay, runner)
            if runner.step:
                runner.step.cancellation = runner.step.cancellation or "race"
        await outlast(one.future for one in runners if one.future.cancel())
