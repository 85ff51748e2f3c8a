"""Types, threads, streams and errors of steps."""

from contextvars import ContextVar
from datetime import date
from decimal import Decimal
from functools import partial

from pydantic import BaseModel

from batonq import (
    StepFailed,
    StreamChunk,
    StreamReset,
    current_step,
    durable,
    task,
)


class Receipt(BaseModel):
    amount: Decimal
    day: date = date(2030, 1, 2)


def charge(amount: str) -> "Receipt":
    return Receipt(amount=amount)


def test_results_have_their_types_at_first_and_in_replay(runs):
    seen, remote = [], task(charge)

    @durable
    async def child(ctx, receipt: Receipt) -> tuple[Receipt, int]:
        return receipt, 1

    async def order(ctx, amount: Decimal) -> Receipt:
        receipt = await ctx.step("def", charge, str(amount))
        results = [
            await ctx.step("partial", partial(charge, amount="1.10")),
            await ctx.step("returns", lambda: receipt, returns=Receipt),
            await ctx.call("task", remote.prepare("1.10")),
            await ctx.call("child", child.prepare(receipt)),
            await ctx.step("untyped", lambda: [1, 2]),
        ]
        seen.append(results)
        return await ctx.wait_for("go", returns=Receipt)

    run = runs.start(order, Decimal("1.10"), beside=[remote, child])
    runs.suspended(run, "signal:go")
    run.signal("go", {"amount": "2"})

    receipt = charge("1.10")
    assert run.result(120) == charge("2")
    assert seen[0] == seen[1] == [receipt, receipt, receipt, (receipt, 1), [1, 2]]


def test_a_recorded_result_of_another_type_pauses_the_run(runs):
    deployed = {"type": int}

    async def order(ctx):
        try:
            await ctx.step("charge", lambda: 1, returns=deployed["type"])
        except Exception:
            return "charged another way"
        await ctx.wait_for("go")

    run = runs.start(order)
    runs.suspended(run, "signal:go")
    deployed["type"] = Receipt
    run.signal("go")

    runs.until(run, lambda view: view.activity == "paused")
    assert "result of charge does not fit" in runs.view(run)["pause"]["reason"]


def test_a_step_and_its_compensation_see_the_context_variables_of_their_creator(runs):
    tenant, seen = ContextVar("tenant"), []

    def refund(result):
        seen.extend([result, tenant.get()])
        return object()

    async def order(ctx):
        tenant.set("a")
        await ctx.step("charge", tenant.get, compensate=refund)
        tenant.set("b")
        return object()

    assert runs.end(runs.start(order)).error.code == "invalid_result"
    assert seen == ["a", "a"]


def test_a_failure_keeps_its_python_line(runs):
    def divide():
        return 1 / 0

    async def order(ctx):
        try:
            await ctx.step("divide", divide, max_attempts=1)
        except StepFailed as failure:
            return [failure.step, failure.code, "return 1 / 0" in failure.stack]

    assert runs.start(order).result(120) == ["divide", "ZeroDivisionError", True]


def test_a_new_attempt_voids_the_chunks_of_a_limited_step(runs):
    def write():
        step = current_step()
        step.stream("out").write(step.attempt)
        step.progress(step.attempt)
        assert step.attempt == 2

    async def order(ctx):
        await ctx.step("write", write, retry={"base": 0}, limits=[{"count": 1}])

    run = runs.start(order)

    assert runs.end(run).steps[-1].progress == 2
    chunks = []
    for event in run.stream("out"):
        chunks = [] if isinstance(event, StreamReset) else [*chunks, event]
    assert [one.value for one in chunks if isinstance(one, StreamChunk)] == [2]


def test_more_waits_than_the_server_takes_at_once_and_large_results(runs):
    async def order(ctx):
        sleeps = [ctx.sleep(f"sleep {number}", "1h") for number in range(1_000)]
        queued = ctx.sleep("queued", "1ms")
        text = await ctx.step("large", lambda: "x" * 3_000_000)
        sleeps[0].cancel()
        await queued
        return len(text)

    assert runs.start(order).result(120) == 3_000_000
