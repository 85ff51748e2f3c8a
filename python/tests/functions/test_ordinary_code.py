"""Everyday uses of asyncio and anyio work in a function, or fail it with the right form."""

import asyncio
from contextlib import suppress

import anyio
import pytest

from batonq import Fatal, StepFailed, durable
from batonq.functions.loop import ReplayLoop
from batonq.testing import MemoryRun


def start(code):
    @durable
    async def order(ctx):
        return await code(ctx)

    return MemoryRun(order.prepare())


async def decline():
    raise Fatal("no")


async def helper(ctx, name):
    await ctx.step(name, decline)


async def gather_steps(ctx):
    with suppress(StepFailed):
        await asyncio.gather(ctx.step("a", decline), ctx.step("b", decline))


async def gather_helpers(ctx):
    with suppress(StepFailed):
        await asyncio.gather(helper(ctx, "a"), helper(ctx, "b"))


async def gather_errors(ctx):
    asyncio.gather(ctx.step("a", decline), return_exceptions=True)


async def wait_for_first(ctx):
    branches = [ctx.uuid(), ctx.step("a", decline), asyncio.create_task(helper(ctx, "b"))]
    await asyncio.wait(branches, return_when=asyncio.FIRST_COMPLETED)


async def first_completed(ctx):
    await next(iter(asyncio.as_completed([ctx.uuid(), ctx.step("a", decline)])))


@pytest.mark.parametrize(
    "code", [gather_steps, gather_helpers, gather_errors, wait_for_first, first_completed]
)
def test_a_late_failure_that_the_code_has_provided_for_fails_no_run(code):
    assert start(code).result() is None


def test_an_added_compensation_runs():
    undone = []

    def version(**options):
        @durable
        async def order(ctx):
            await ctx.step("hold", lambda: "seat", **options)
            await ctx.wait_for("go")

        return order

    run = MemoryRun(version().prepare())
    run.deploy(version(compensate=undone.append))
    run.cancel()

    assert (undone, run.unresolved) == (["seat"], [])


def test_a_semaphore_outside_of_the_function_fails_its_run_with_the_right_form():
    gate = asyncio.Semaphore(1)

    async def item(ctx, name):
        async with gate:
            await ctx.step(name, int)

    async def order(ctx):
        await asyncio.gather(item(ctx, "a"), item(ctx, "b"))
        await ctx.wait_for("go")

    run = start(order)

    assert run.state == "failed" and "inside the function" in run.error.message


def test_a_cancel_scope_of_anyio_cancels_steps_and_lets_cleanup_finish():
    async def order(ctx):
        seen = []

        async def nap():
            try:
                await ctx.sleep("nap", "1d")
            finally:
                await ctx.cleanup(lambda: ctx.wait_for("clean"))

        async def stop():
            seen.append(await ctx.wait_for("stop"))
            group.cancel_scope.cancel()

        async with anyio.create_task_group() as group:
            group.start_soon(nap)
            group.start_soon(stop)
            await ctx.wait_for("never")
        with anyio.CancelScope() as scope:
            scope.cancel()
            with anyio.CancelScope(shield=True):
                seen.append(await ctx.step("shielded", lambda: 2))
            await ctx.cleanup(lambda: ctx.step("last", int))
        return [*seen, scope.cancelled_caught]

    run = start(order)
    run.signal("stop", 1)
    run.signal("clean")

    assert run.result() == [1, 2, True]
    assert {s.name for s in run.steps if s.state == "cancelled"} == {"nap", "signal:never"}


def test_a_failure_in_a_task_group_of_anyio_cancels_the_other_tasks():
    async def order(ctx):
        async def nap():
            await ctx.sleep("nap", "1d")

        async with anyio.create_task_group() as group:
            group.start_soon(nap)
            group.start_soon(helper, ctx, "mail")

    assert start(order).error.message == "Step mail failed: no"


async def time_out(_):
    with anyio.move_on_after(1):
        pass


@pytest.mark.parametrize(
    ("code", "advice"),
    [
        (time_out, "Use ctx.sleep"),
        (lambda _: anyio.sleep(1), "Use ctx.sleep"),
        (lambda _: asyncio.get_running_loop().stop(), "loop.stop"),
    ],
)
def test_what_the_loop_cannot_do_fails_the_run_with_advice(code, advice):
    assert advice in start(code).error.message


def test_the_loop_inherits_no_unimplemented_method():
    public = {name for name in vars(asyncio.AbstractEventLoop) if not name.startswith("_")}

    assert public - vars(ReplayLoop).keys() == set()
