"""The functions of older-functions-program.ts, in Python."""

import os
from pathlib import Path
from uuid import uuid4

from pydantic import BaseModel, Field

import batonq

FOLDER = Path(os.environ["BATON_TEST_FOLDER"])
OFTEN = {"max_attempts": 1_000, "retry": {"strategy": "fixed", "base": 0.1}}
define = batonq.workflow if os.environ.get("FORM") == "older" else batonq.durable


def act(outage=None):
    """Raises `outage` until the test lets the step proceed."""
    is_down = outage is not None and not (FOLDER / "proceed").exists()
    with (FOLDER / "effects").open("a", encoding="utf-8") as effects:
        effects.write(f"{'tried' if is_down else 'did'} {batonq.current_step().idempotency_key}\n")
    if is_down:
        raise outage


class Order(BaseModel):
    story: str
    cents: int = 500


class Ticket(BaseModel):
    id: str = Field(default_factory=lambda: str(uuid4()))


@define
async def order(ctx, given: Order, /) -> int:
    story, lost = given.story, ConnectionError("no answer")
    outage = lost if story == "in doubt" else None
    await ctx.step("charge", act, outage, compensate=lambda _: act(), **OFTEN)
    if story.startswith("raced"):
        await ctx.race("race", {"soon": ctx.sleep("soon", "1ms"), "late": ctx.sleep("late", "1d")})
    if story == "retried":
        await ctx.step("pack", act, batonq.Fatal("no box"))
    if story == "retrying":
        await ctx.step("päck", act, lost, **OFTEN)
    try:
        await ctx.wait_for("go")
        await ctx.step("ship", act)
        await ctx.wait_for("delivered")
    finally:
        await ctx.step("unlock", act)
    return given.cents


@define
async def ticket(ctx, given: Ticket, /) -> bool:
    first = await ctx.step("print", str, given.id)
    await ctx.wait_for("go")
    await ctx.wait_for("delivered")
    return first == given.id
