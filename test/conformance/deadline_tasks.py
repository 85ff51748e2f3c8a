"""The Python half of deadline-program.ts."""

import asyncio
import os
from functools import partial

from batonq import Fatal, durable, task


async def run(effect, /):
    print("effect start", effect["id"], flush=True)
    await asyncio.sleep(effect["ms"] / 1_000)
    print("effect end", effect["id"], flush=True)


short = partial(task, attempt_timeout="20s")
plain = short(name="plain")(run)
usual = task(name="usual")(run)
endless = task(name="endless", attempt_timeout=0)(run)
large = short(name="large", slots=4)(run)
limited = short(name="limited", limits=[{"count": 1}])(run)
ordered = short(name="ordered", limits=[{"key": "${input.key}", "ordered": True}])(run)


@short(name="batched", batch={"size": 3, "wait": "50ms"})
async def batched(items):
    for item in items:
        await run(item.input)
        item.succeed(None)


@durable(name="steps")
async def steps(ctx, rounds, /):
    def step(one):
        ms = one.get("timeoutMs", int(os.environ["BATON_CODE_VERSION"]))
        return ctx.step(one["id"], partial(run, one), timeout=ms / 1_000, idempotent=False)

    await ctx.now()
    for some in rounds:
        await asyncio.gather(*map(step, some))


@durable(name="racer")
async def racer(ctx):
    long = partial(run, {"id": "long", "ms": 0})
    await ctx.race("race", {"go": ctx.wait_for("go"), "long": ctx.step("long", long)})


def undo(name):
    async def code(_):
        await run({"id": name, "ms": 0})

    return code


@durable(name="saga")
async def saga(ctx, effect, /):
    await ctx.call("hour", "plain", effect, compensate=undo("hour"))
    await ctx.call("task", plain, effect, compensate=undo("task"))
    await ctx.call("call", usual, effect, attempt_timeout="20s", compensate=undo("call"))
    raise Fatal("declined")
