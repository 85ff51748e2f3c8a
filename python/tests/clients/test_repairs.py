import json

import pytest

from batonq import BatonError, Decision, Fatal, JobFailedError, RunFailedError, durable, task
from batonq.client.http.driver import block
from batonq.client.http.transport import Request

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
        run.retry()

    run.retry([Decision("charge", "reversed"), Decision("refund", "again")])

    run.result()
    assert effects == ["charge", "refund", "charge", "ship"]


def test_a_retry_with_the_count_of_an_old_plan_is_refused(baton):
    run, effects = a_refunded_order(baton)
    count = run.plan_retry([]).repair_count
    decisions = [Decision("charge", "reversed"), Decision("refund", "again")]
    run.retry(decisions, repair_count=count)
    run.result()

    with pytest.raises(BatonError, match="repair count is 1, not 0"):
        run.retry(decisions, repair_count=count)

    assert effects == ["charge", "refund", "charge", "ship"]


def test_a_retry_is_refused_with_the_id_of_other_questions(baton):
    run, effects = a_refunded_order(baton)
    decisions = [Decision("charge", "reversed"), Decision("refund", "again")]
    plan = run.plan_retry(decisions)
    assert {one.step: one.answer for one in plan.questions} == {
        "charge": "reversed",
        "refund": "again",
    }
    assert "charge takes effect again" in plan.summary
    with pytest.raises(BatonError, match="other questions"):
        run.retry(decisions, questions_id="0" * 12)

    run.retry(decisions, questions_id=plan.questions_id)

    run.result()
    assert effects == ["charge", "refund", "charge", "ship"]


def test_a_retry_asks_about_a_uuid_before_a_refunded_charge(baton):
    bank = {}

    @durable(name="keyed-order")
    async def order(ctx) -> None:
        key = await ctx.uuid("key")

        def ship():
            if len(bank) == 1:
                raise Fatal("The carrier is down.")

        await ctx.step(
            "charge",
            lambda: bank.setdefault(key, "paid"),
            compensate=lambda _: bank.update({key: "refunded"}),
        )
        await ctx.step("ship", ship)

    baton.worker([order])
    run = baton.client.runs.start(order)
    with pytest.raises(RunFailedError):
        run.result()
    assert [one.danger for one in run.plan_retry().steps if one.danger] == ["reused_value"]
    with pytest.raises(BatonError, match="key: This is a random value"):
        run.retry()

    run.retry([Decision("key", "again")])

    run.result()
    assert list(bank.values()) == ["refunded", "paid"]


@task(name="act")
def act(what: str, /) -> None:
    if what == "ship":
        raise Fatal("The carrier is down.")


def test_a_redrive_is_not_repeated_after_a_lost_response(baton, connect, proxy):
    baton.worker([act])
    job = connect(url=proxy.url).enqueue(act, "ship")
    with pytest.raises(JobFailedError):
        job.result()
    proxy.once("cut", b"HTTP/1.1 204")

    with pytest.raises(BatonError) as lost:
        job.redrive()

    assert lost.value.details == {"mayHaveHappened": True}


def test_a_client_cannot_redrive_a_job_of_a_graph_after_a_refund(baton):
    baton.worker([act])
    steps = {
        "charge": {"task": "act", "input": "charge"},
        "ship": {"task": "act", "input": "ship", "needs": ["charge"]},
        "refund": {"task": "act", "input": "refund", "needs": ["ship"], "when": "failed"},
    }
    body = json.dumps({"definition": {"name": "order", "steps": steps}}).encode()
    block(baton.client._api.call(Request("POST", "/runs", body)))
    until(lambda: [one for one in listed(baton, "runs") if one["state"] == "failed"])
    [dead] = [job for job in listed(baton) if job["state"] == "dead"]

    job = baton.client.job(dead["id"])
    for call in (job.plan_redrive, job.redrive):
        with pytest.raises(BatonError, match="baton runs retry"):
            call()


def test_a_misspelt_answer_is_refused(baton):
    run = baton.client.runs.handle("0192f0c1-0000-7000-8000-000000000000")

    with pytest.raises(BatonError, match="not_happened"):
        run.retry([Decision("charge", "no")])
