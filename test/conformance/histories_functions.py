"""The functions of histories-functions.ts, in Python. Steps return their idempotency keys."""

import asyncio
from contextlib import suppress
from datetime import UTC, datetime

from batonq import (
    Fatal,
    Key,
    RetryAfter,
    Snooze,
    StepFailed,
    UndoByCall,
    UndoByKey,
    WorkflowName,
    current_step,
    durable,
)


def key(_given=None):
    return current_step().idempotency_key


def decline():
    raise Fatal("no", code="declined")


def flaky():
    attempt = current_step().attempt
    if attempt == 1:
        raise Snooze("2s")
    if attempt == 2:
        raise RetryAfter("3s")
    if attempt < 5:
        raise TypeError("flaky")
    return attempt


@durable(renamed={"old": "new"})
async def steps(ctx):
    return [
        await ctx.step("poll", key),
        await ctx.step("poll", key),
        await ctx.step("nothing", lambda: None),
        await ctx.step("größe 📦", lambda: {"text": "é\n", "numbers": [1, -0.5]}),
        await ctx.step("flaky", flaky, max_attempts=4, retry={"jitter": "none"}),
        await ctx.step("limited", key, limits=[{"key": 7, "rate": {"count": 2, "per": "1s"}}]),
        ctx.patched("patch") and await ctx.step("new", key),
        (await ctx.now()).year,
        await ctx.random() < 1,
        len(str(await ctx.uuid())),
    ]


@durable
async def calls(ctx, given=None, /):
    if given:
        return given

    async def branch(name):
        return [await ctx.call(name, "echo", name, priority=3), await ctx.step(f"{name} 2", key)]

    child = await ctx.call("child", WorkflowName("f", version=1), "input")
    return [child, await asyncio.gather(branch("a"), branch("b"))]


@durable
async def waits(ctx):
    await ctx.sleep("until", datetime.fromtimestamp(5, UTC))
    close = ctx.sleep("close", "1h")
    first = await ctx.race("race", {"bid": ctx.wait_for("go"), "close": close})
    second = await ctx.race("race", {"close": close, "bid": lambda: ctx.wait_for("never")})
    late = await ctx.wait_for("never", timeout="1m", on_timeout="late")
    approval = await ctx.approval("ok", title="Pay?", details=[1], timeout="1d")
    return [*first, second.winner, late, approval.by]


@durable
async def messages(ctx, total=None, /):
    if total is None:
        await ctx.continue_as_new(10)
    for _ in range(2):
        message = await ctx.receive("go")
        total += message.payload
        await ctx.publish("total", total)
        await message.reply(total)
    await ctx.publish("total", None)
    sent = await ctx.send("send", Key("f", "k", start=True, input=1), "pay", 2)
    await ctx.ask("ask", sent.run_id, "pay", 3, id="mine", timeout="1m")
    await ctx.join("join", Key("f", "k"))
    return total


@durable
async def saga(ctx):
    await ctx.step("a", key, idempotent=True, compensate=lambda result: [result, key()])
    await ctx.call("b", "echo", 1, compensate=UndoByCall("echo", lambda result: [result]))
    with suppress(StepFailed):
        await ctx.step(
            "c", flaky, max_attempts=2, idempotent=True, compensate=UndoByKey(lambda given: given)
        )
    await asyncio.gather(ctx.sleep("open", "1d"), ctx.step("d", decline))


@durable
async def losers(ctx):
    paid = ctx.wait_for("never", timeout="1m")
    await ctx.step("mail", key)
    step = ctx.sleep("a", "1h")
    await ctx.race("race", {"paid": paid, "step": step, "branch": lambda: ctx.sleep("b", "1h")})


@durable
async def stopped(ctx):
    try:
        await ctx.step("a", key, idempotent=True, compensate=key)
        await ctx.wait_for("cancel")
    finally:
        await ctx.cleanup(lambda: ctx.step("unlock", key))
        await ctx.step("refused", key)
