import pytest

from batonq import BatonError, Decision, Fatal, RunFailedError, durable

from .peers import listed, until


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


def test_a_pause_after_a_plain_retry_sends_the_step_of_its_command_as_a_field(baton):
    outage = ["down"]

    def ship():
        if outage:
            raise ConnectionError("The response was lost.")

    @durable(name="alerting")
    async def alerting(ctx) -> None:
        try:
            await ctx.step("ship", ship, max_attempts=1)
        except Exception:
            await ctx.step("alert $1", lambda: None)
            raise
        await ctx.step("bill", lambda: None)

    baton.worker([alerting])
    run = baton.client.runs.start(alerting)
    with pytest.raises(RunFailedError):
        run.result()
    outage.clear()

    run.retry()

    [paused] = until(lambda: [one for one in listed(baton, "runs") if one["activity"] == "paused"])
    assert f"baton runs retry {run.id} --happened 'alert $1'" in paused["pause"]["reason"]
    results = [job.get("result") or {} for job in listed(baton)]
    assert any(one.get("accept", {}).get("step") == "alert $1" for one in results)
