"""After a cancel, the steps that a function asks for while it unwinds are left to a person."""

import asyncio
from contextlib import suppress

import pytest

from batonq import Cancelled, durable
from batonq.testing import MemoryRun


async def wait(ctx):
    await ctx.wait_for("merged")


async def wait_and_clean_up(ctx):
    try:
        await wait(ctx)
    finally:
        await ctx.cleanup(lambda: ctx.step("log", int))


async def wait_in_a_group(ctx):
    async with asyncio.TaskGroup() as group:
        group.create_task(wait(ctx))
        group.create_task(ctx.sleep("nap", "1d"))


@pytest.mark.parametrize("body", [wait, wait_and_clean_up, wait_in_a_group])
def test_a_step_in_a_plain_finally_block_is_listed(body):
    @durable
    async def preview(ctx):
        try:
            await body(ctx)
        finally:
            await ctx.step("destroy", int)

    run = MemoryRun(preview.prepare())
    run.cancel()

    assert (run.state, run.unresolved) == ("cancelled", ["destroy"])


def test_a_step_of_a_task_that_is_cancelled_at_the_end_is_listed():
    @durable
    async def preview(ctx):
        async def guard():
            try:
                await asyncio.Event().wait()
            finally:
                await ctx.step("destroy", int)

        task = asyncio.create_task(guard())
        with suppress(Cancelled):
            await wait(ctx)
        return task.done()

    run = MemoryRun(preview.prepare())
    run.cancel()

    assert (run.state, run.unresolved) == ("cancelled", ["destroy"])


def test_the_ordinary_next_step_is_not_listed(runs):
    async def busy():
        with suppress(asyncio.CancelledError):
            await asyncio.Event().wait()

    async def preview(ctx):
        try:
            await ctx.step("busy", busy, idempotent=False)
            await ctx.step("ship", int)
        finally:
            await ctx.step("destroy", int)

    run = runs.start(preview)
    runs.until(run, lambda view: any(one.name == "busy" for one in view.steps))
    run.cancel()
    end = runs.end(run)

    assert [(one.step, one.reason) for one in end.unresolved] == [("destroy", "not_run")]
    assert [one.state for one in end.steps if one.name == "busy"] == ["succeeded"]
    assert "ctx.cleanup" in end.warnings[0] and "destroy" in end.warnings[0]


def test_a_finally_step_after_a_step_that_ignores_the_cancel_is_named_in_a_warning(runs):
    async def charge():
        with suppress(asyncio.CancelledError):
            await asyncio.Event().wait()

    async def pay(ctx):
        try:
            await ctx.step("charge", charge, idempotent=False)
        finally:
            await ctx.step("unlock", int)

    run = runs.start(pay)
    runs.until(run, lambda view: any(one.name == "charge" for one in view.steps))
    run.cancel()
    end = runs.end(run)

    assert not end.unresolved
    assert any("unlock" in one and "ctx.cleanup" in one for one in end.warnings)


def test_a_finally_block_around_continue_as_new_starts_no_step():
    effects = []

    @durable
    async def loop(ctx, is_last: bool = False):
        if is_last:
            return
        try:
            await ctx.continue_as_new(True)
        finally:
            await ctx.cleanup(lambda: ctx.step("unlock", lambda: effects.append("unlock")))

    run = MemoryRun(loop.prepare())

    assert (run.state, effects) == ("succeeded", [])
