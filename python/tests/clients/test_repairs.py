import pytest

from batonq import BatonError, Decision, Fatal, RunFailedError, durable


def a_refunded_order(baton):
    effects = []

    def ship():
        if "refund" not in effects:
            raise Fatal("The carrier is down.")
        effects.append("ship")

    @durable(name="order")
    async def order(ctx) -> None:
        await ctx.step("charge", lambda: effects.append("charge"))
        try:
            await ctx.step("ship", ship)
        except Exception:
            await ctx.step("refund", lambda: effects.append("refund"))
            raise

    baton.worker([order])
    run = baton.client.runs.start(order)
    with pytest.raises(RunFailedError):
        run.result()
    return run, effects


def test_a_retry_asks_about_a_refunded_charge_and_takes_the_answers(baton):
    run, effects = a_refunded_order(baton)
    asked = {one.step: one.danger for one in run.plan_retry([]).steps if one.action == "decide"}
    assert asked == {"charge": "maybe_reversed", "refund": "reaction"}
    with pytest.raises(BatonError, match="decision"):
        run.retry([])

    run.retry([Decision("charge", "not_happened"), Decision("refund", "again")])

    run.result()
    assert effects == ["charge", "refund", "charge", "ship"]


def test_a_misspelt_answer_is_refused(baton):
    run = baton.client.runs.handle("0192f0c1-0000-7000-8000-000000000000")

    with pytest.raises(BatonError, match="not_happened"):
        run.retry([Decision("charge", "no")])
