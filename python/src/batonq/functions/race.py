"""`ctx.race` and `ctx.cleanup`, which run code in a scope of its own."""

import asyncio
import json
import math
from collections.abc import Awaitable, Collection, Iterable, Mapping
from contextvars import copy_context
from dataclasses import replace
from typing import Any, NamedTuple

from .loop import BranchTask
from .replay import Replay
from .step import CLEANUP, Branch, Scope, Spec, Step, StepFuture, Value, current_scope
from .unread_signals import signal_of


class RaceResult(NamedTuple):
    """The key of the branch that has won a race, and its result."""

    winner: str
    value: Any


class _Runner(NamedTuple):
    """A step, a coroutine with its branch, or with neither a task that goes on if it loses."""

    future: asyncio.Future[Any]
    step: Step | None = None
    branch: Branch | None = None


async def clean_up(replay: Replay, code: Any) -> Any:
    """Runs code to its end. A stop or a cancellation that comes meanwhile is raised afterwards."""
    if asyncio.isfuture(code):
        raise replay.refuse(
            "ctx.cleanup got a step or task that has already started. "
            'Pass a function: ctx.cleanup(lambda: ctx.step("name", code)).'
        )
    raise_if_stopped = replay.watch_for_stop()
    task = _start(replay, code, CLEANUP)
    was_cancelled = await _outlast([task])
    result = task.result()
    if was_cancelled:
        raise asyncio.CancelledError
    raise_if_stopped()
    return result


async def race(
    replay: Replay, name: str, branches: Mapping[str, Any], keep: Collection[str]
) -> RaceResult:
    """Records the first branch that settles, and cancels the others except those in `keep`."""
    history = replay.history
    raise_if_stopped = replay.watch_for_stop()
    runners = {key: _enter(replay, given) for key, given in branches.items()}
    own = {key: runner for key, runner in runners.items() if key not in keep}
    losers: list[Step] = []
    try:
        first = await _first(replay, runners)
        decisive = runners[first].step or replay.delivered
        recorded = history.of(replay.trail.name_of(name))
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


def _start(replay: Replay, code: Any, scope: Scope) -> asyncio.Future[Any]:
    async def run() -> Any:
        return await code()

    context = copy_context()
    context.run(current_scope.set, scope)
    task: BranchTask = context.run(replay.loop.create_task, run() if callable(code) else code)
    return task


def _enter(replay: Replay, given: Any) -> _Runner:
    if not asyncio.isfuture(given):
        branch, outer = Branch(), current_scope.get()
        scope = Scope(outer.is_cleanup, (*outer.branches, branch))
        return _Runner(_start(replay, given, scope), branch=branch)
    if not isinstance(given, StepFuture):
        return _Runner(given)
    step = given._step.successor or given._step
    recorded = replay.history.of(step.name)
    is_timer = step.spec.kind == "sleep" and step.cancellation == "race"
    # A wait that has lost an earlier race goes on, until the same instant.
    if step.is_returned or (is_timer and recorded.state != "succeeded"):
        spec = replace(step.spec, due_ms=recorded.first.due_ms or step.spec.due_ms)
        step = given._step.successor = replay.create(step.given, spec)
    return _Runner(step.future, step)


def _first(replay: Replay, runners: Mapping[str, _Runner]) -> Awaitable[str]:
    first = replay.loop.create_future()
    keys = {runner.future: key for key, runner in reversed(list(runners.items()))}

    def settle(future: asyncio.Future[Any]) -> None:
        # The failure of a loser counts as handled.
        if not future.cancelled():
            future.exception()
        if not first.done():
            first.set_result(keys[future])

    def end_of(runner: _Runner) -> float:
        if runner.step is None or not runner.future.done():
            return math.inf
        return replay.history.of(runner.step.name).number or math.inf

    # Of steps that have ended before the race, the earliest wins.
    for runner in sorted(runners.values(), key=end_of):
        runner.future.add_done_callback(settle)
    return first


def _drop(replay: Replay, loser: _Runner) -> list[Step]:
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
            future.has_lost = True
        elif isinstance(future, StepFuture):
            future._step.loss = future._step.loss or "maybe"
        # The members of a `gather`.
        futures += getattr(future, "_children", ())
    return []


def _decide(replay: Replay, name: str, first: str, arrival: int | None, losers: list[Step]) -> Step:
    signals = [step for step in losers if step.spec.kind == "signal"]
    returned = [signal for step in signals for signal in signal_of(replay, step)]
    value = Value(json.dumps(first, ensure_ascii=False).encode(), returned)
    decision = replay.create(name, Spec("race", value, arrival=arrival))
    for step in losers:
        if step.spec.kind == "signal":
            step.is_returned = True
        elif replay.history.of(step.name).state == "succeeded":
            # A later request may be about something else, so the approval cannot pass to it.
            warning = f"{step.name} was approved just after it had lost the race {name}."
            decision.attached = {"warning": warning}
    return decision


async def _call_off(
    replay: Replay, runners: Collection[_Runner], losers: list[Step], error: BaseException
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
        await _outlast(one.future for one in runners if one.future.cancel())


async def _outlast(futures: Iterable[asyncio.Future[Any]]) -> bool:
    """Waits for all, and returns whether the current task was cancelled meanwhile."""
    was_cancelled = False
    for future in list(futures):
        while not future.done():
            try:
                await asyncio.wait([future])
            except asyncio.CancelledError:
                was_cancelled = True
    return was_cancelled
