"""asyncio in the body of a function. A function that only sleeps is dropped, and replayed."""

import asyncio
import gc
import sys
import threading
from contextlib import asynccontextmanager, suppress

from batonq import Fatal, current_step, durable


def decline():
    raise Fatal("no", code="declined")


def test_tasks_interleave_in_each_replay_as_they_did_at_first(runs):
    orders, effects = [], []

    async def mixed(ctx):
        order, gate = [], asyncio.Semaphore(3)

        async def item(number):
            async with gate:
                await ctx.step(f"item {number}", effects.append, number)
                return number, await ctx.uuid()

        tasks = [asyncio.create_task(item(number)) for number in range(20)]
        for each in asyncio.as_completed(tasks):
            order.append(await each)
        done, _ = await asyncio.wait([*tasks, *(ctx.random() for _ in range(3))])
        orders.append(order + [one.result() for one in done])
        await ctx.wait_for("go")

    run = runs.start(mixed)
    runs.suspended(run, "signal:go")
    run.signal("go")

    assert runs.end(run).state == "succeeded"
    assert orders[1] == orders[0]
    assert sorted(effects) == list(range(20))


def test_a_retry_repeats_what_a_failed_task_group_has_cancelled(runs):
    effects, outage = [], [True]
    is_shipping = threading.Event()

    async def ship():
        is_shipping.set()
        if outage:
            await asyncio.Event().wait()
        effects.append("ship")

    def charge():
        is_shipping.wait()
        return outage and decline()

    async def order(ctx):
        async def deliver():
            await ctx.step("pack", effects.append, "pack")
            try:
                await ctx.step("ship", ship)
            finally:
                await ctx.cleanup(lambda: ctx.step("close", effects.append, "close"))

        async with asyncio.TaskGroup() as group:
            group.create_task(ctx.step("charge", charge), name="charge")
            group.create_task(deliver())

    run = runs.start(order)
    assert runs.end(run).error.code == "declined"
    outage.clear()
    runs.retry(run, pack="happened", ship="not_happened", close="again")

    assert runs.end(run).state == "succeeded"
    assert effects == ["pack", "close", "ship", "close"]


def test_a_retry_repeats_the_branch_that_has_lost_to_a_failure(runs):
    async def order(ctx):
        async def branch():
            await ctx.step("first", int)
            await ctx.wait_for("go")

        return (await ctx.race("race", {"ok": ctx.approval("ok"), "branch": branch()})).winner

    run = runs.start(order)
    runs.suspended(run, "signal:go")
    run.reject("ok")
    assert runs.end(run).error.code == "rejected"
    runs.retry(run)
    runs.suspended(run, "signal:go")
    run.signal("go")

    assert run.result(120) == "branch"


def test_a_cancelled_step_that_takes_effect_is_awaited_and_undone(runs):
    effects = []

    async def charge():
        with suppress(asyncio.CancelledError):
            await asyncio.Event().wait()
        effects.append("charge")
        return "refund"

    async def order(ctx):
        step = ctx.step("charge", charge, compensate=effects.append)
        await ctx.step("other", int)
        step.cancel()
        with suppress(asyncio.CancelledError):
            return await step
        await ctx.step("after", effects.append, "after")

    assert runs.start(order).result(120) is None
    assert effects == ["charge", "after", "refund"]


def test_cancelling_a_task_does_not_interrupt_its_cleanup(runs):
    async def order(ctx):
        async def release():
            await ctx.step("first", int)
            task.cancel()
            await ctx.step("second", int)

        task = asyncio.create_task(ctx.cleanup(release))
        await asyncio.wait([task])
        return task.cancelled()

    end = runs.end(runs.start(order))

    assert (end.output, end.steps[-1].name, end.steps[-1].state) == (True, "second", "succeeded")


def test_a_cancel_unwinds_tasks_that_wait_for_no_step(runs):
    effects = []

    async def order(ctx):
        async def consume(name):
            try:
                await asyncio.Queue().get()
            finally:
                await ctx.cleanup(lambda: ctx.step(name, effects.append, name))

        _background = ctx.wait_for("item"), asyncio.create_task(consume("task"))
        await consume("main")

    run = runs.start(order)
    runs.suspended(run, "signal:item")
    run.cancel()

    assert runs.end(run).state == "cancelled"
    assert effects == ["main", "task"]


async def forget_a_task(ctx):
    async def branch():
        await ctx.step("a", int)
        raise ValueError("forgotten")

    _task = asyncio.create_task(branch())  # noqa: RUF006


async def swallow_a_sleep(ctx):
    with suppress(Exception):
        await asyncio.sleep(1)


async def spin(ctx):
    while True:
        await asyncio.sleep(0)


async def share_an_event(ctx):
    event = asyncio.Event()
    await asyncio.gather(event.wait(), ctx.step("a", event.set))


MISTAKES = [
    (forget_a_task, "forgotten"),
    (lambda ctx: asyncio.wait([ctx.step("a", decline)]), "Step a failed"),
    (swallow_a_sleep, "Use ctx.sleep"),
    (lambda ctx: asyncio.wait_for(ctx.wait_for("go"), 1), "not durable"),
    (lambda ctx: asyncio.to_thread(int), "I/O or threads"),
    (lambda ctx: asyncio.gather(*asyncio.as_completed([spin(ctx)])), "random order"),
    (lambda ctx: asyncio.Event().wait(), "none of its steps"),
    (spin, "busy loop"),
    (share_an_event, "Do not share"),
    (lambda ctx: ctx.step("a", ctx.now, returns=str, max_attempts=1), "outside of steps"),
    (lambda ctx: asyncio.gather(ctx.step("a", int), ctx.step("a", int)), "its own name"),
    (lambda ctx: ctx.cleanup(ctx.step("a", int)), "already started"),
    (lambda ctx: ctx.step("a", spin(ctx)), "pass a function"),
    (lambda ctx: ctx.step("a", int, compensate=decline), "one argument"),
    (lambda ctx: ctx.step("a~2", int), "a step's name"),
    (lambda ctx: ctx.step("a", lambda: {1, 2}), "annotate it"),
    (lambda ctx: sys.exit("exit"), "exit"),
    (lambda ctx: current_step(), "only in the code"),
]


def test_what_cannot_work_fails_the_run_with_advice(baton, runs):
    @durable
    async def mistaken(ctx, number: int):
        await MISTAKES[number][0](ctx)

    baton.worker([mistaken], lease="2m")

    for number, (_, advice) in enumerate(MISTAKES):
        end = runs.end(mistaken.start(number))
        assert end.state == "failed" and advice in end.error.message, (advice, end.error)


def test_a_suspended_function_is_dropped_without_effects_or_noise(runs, monkeypatch, caplog):
    effects, noise, unwound = [], [], []
    gc.collect()
    monkeypatch.setattr(sys, "unraisablehook", noise.append)

    async def order(ctx):
        async def hold(name):
            try:
                yield
            finally:
                unwound.append(name)
                ctx.log.info(name)
                await ctx.cleanup(lambda: ctx.step(name, effects.append, name))

        ctx.log.info("begin")
        async with asynccontextmanager(hold)("manager"):
            async for _ in hold("generator"):
                await ctx.race("race", {"go": lambda: ctx.wait_for("go")})

    run = runs.start(order)
    runs.suspended(run, "signal:go")
    assert sorted(unwound) == ["generator", "manager"]
    gc.collect()
    assert effects == noise == [one for one in caplog.records if one.name == "asyncio"] == []
    run.signal("go")

    assert runs.end(run).state == "succeeded"
    assert effects == ["generator", "manager"]
    assert [line.message for line in run.logs()] == ["begin", "generator", "manager"]
