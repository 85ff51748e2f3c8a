"""Reads the programs of test-doubles.ci.test.ts, and prints how each ends in `MemoryRun`."""

import asyncio
import json
import sys

from batonq import Fatal, StepFailed, UndoByKey, durable, task
from batonq.testing import MemoryRun


class Declined(Exception):
    pass


class Banned(Exception):
    pass


class Reset(Exception):
    pass


ERRORS = {"declined": Declined, "banned": Banned, "reset": Reset}
effects = []


def attempt(index, outcomes):
    outcome = outcomes[f"do {index}" in effects]
    effects.append(f"do {index}")
    if outcome == "fatal":
        raise Fatal("no", code="refused")
    if outcome in ERRORS:
        raise ERRORS[outcome]("no")
    return object() if outcome == "unstorable" else "done"


work = task(name="work", fatal=[Declined])(attempt)


@durable
async def child(ctx, index, outcomes):
    raise AssertionError("a mock stands for it")


def act(ctx, index, action):
    undo, options = action["undo"], {}

    def compensate(_given):
        effects.append(f"undo {index}")
        if undo == "fails":
            raise Fatal("no", code="stuck")
        return {"settled": undo == "settles key"}

    if undo:
        is_by_key = undo in ("by key", "settles key")
        options["compensate"] = UndoByKey(compensate) if is_by_key else compensate
    name, given = f"s{index}", (index, action["outcomes"])
    if action["kind"] == "child":
        return ctx.call(name, child.prepare(*given), compensate=compensate if undo else None)
    if action["idempotent"] is not None:
        options["idempotent"] = action["idempotent"]
    if action["kind"] == "call":
        return ctx.call(name, work.prepare(*given), max_attempts=1, **options)
    options.update(max_attempts=action["maxAttempts"], fatal=[Declined])
    return ctx.step(name, attempt, *given, **options)


async def together(ctx, group):
    ends = await asyncio.gather(*(act(ctx, *one) for one in group), return_exceptions=True)
    for (_, action), end in zip(group, ends, strict=True):
        if isinstance(end, BaseException) and not (
            isinstance(end, StepFailed) and action["isCaught"]
        ):
            raise end


@durable
async def generated(ctx, program):
    groups = []
    for index, action in enumerate(program["actions"]):
        if not (groups and action["isParallel"]):
            groups.append([])
        groups[-1].append((index, action))
    for group in groups:
        if program["hasOpenBranch"] and group is groups[-1]:
            await asyncio.gather(together(ctx, group), ctx.wait_for("never"))
        else:
            await together(ctx, group)
    if program["end"] == "throws":
        raise Fatal("no", code="thrown")
    if program["end"] == "is cancelled":
        await ctx.wait_for("never")


def result_of(program):
    effects.clear()
    run = MemoryRun(
        generated.prepare(program), calls={work: attempt, child: attempt}, fatal=[Banned]
    )
    if run.state == "running":
        run.cancel()
    return {
        "state": run.state,
        "code": run.error and run.error.code,
        "steps": [f"{step.name} {step.state}" for step in run.steps],
        "unresolved": run.unresolved,
        "effects": list(effects),
    }


json.dump([result_of(program) for program in json.load(sys.stdin)], sys.stdout)
