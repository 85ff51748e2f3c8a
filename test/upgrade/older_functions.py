"""The functions of older-functions-program.ts, in Python."""

import os
from pathlib import Path
from uuid import uuid4

from pydantic import BaseModel, Field

import batonq

FOLDER = Path(os.environ["BATON_TEST_FOLDER"])
OFTEN = {"max_attempts": 1_000, "retry": {"strategy": "fixed", "base": 0.1}}
FORM = os.environ.get("FORM")
CORRECTION = {"idempotent": True} if FORM == "corrected" else {}
define = batonq.workflow if FORM == "older" else batonq.durable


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


async def run_order(ctx, given: Order, /) -> int:
    story, lost = given.story, ConnectionError("no answer")
    outage = lost if story == "in doubt" else None
    refusal = batonq.Fatal("no refund") if story == "unrefunded" else None
    await ctx.step("charge", act, outage, compensate=lambda _: act(refusal), **OFTEN, **CORRECTION)
    if story.startswith("raced"):
        await ctx.race("race", {"soon": ctx.sleep("soon", "1ms"), "late": ctx.sleep("late", "1d")})
    if story in ("retried", "unrefunded"):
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


async def run_ticket(ctx, given: Ticket, /) -> bool:
    first = await ctx.step("print", str, given.id)
    await ctx.wait_for("go")
    await ctx.wait_for("delivered")
    return first == given.id


if os.environ.get("IS_EARLY") == "true":
    early = define(name="early")(run_order)
else:
    order = define(name="order")(run_order)
    pinned = define(name="pinned", pin=True)(run_order)
    ticket = define(name="ticket")(run_ticket)
