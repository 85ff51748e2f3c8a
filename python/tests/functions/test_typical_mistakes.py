"""Mistakes that new users make. Each message must name the mistake, and not only its symptom."""

import random

import pytest

from batonq import BatonError, durable, task


@task(name="daily-report")
def report(day: str) -> None:
    pass


@durable(name="order")
async def order(ctx, /):
    await ctx.step("charge", lambda: 1, compensate=lambda _: None, max_attempts=5)


def test_tasks_and_workflows_are_told_apart(baton):
    with pytest.raises(BatonError, match=r"is a task, not a workflow\. Use enqueue"):
        baton.client.runs.start(report, {})
    with pytest.raises(BatonError, match=r"is a workflow, not a task\. Use runs.start"):
        baton.client.enqueue(order, {})


def test_attempts_without_idempotence_give_a_warning(baton, caplog):
    baton.worker([order])

    baton.client.runs.start("order", {}).result(60)

    assert "order.<locals>.<lambda> has max_attempts=5 and compensate" in caplog.text


def test_a_schedule_without_its_required_input_is_refused(baton):
    baton.worker([report])

    with pytest.raises(BatonError) as refusal:
        baton.client.schedules.put("daily", "daily-report", cron="0 0 1 1 *")

    assert refusal.value.code == "invalid_input"


def test_a_random_step_name_is_blamed_on_the_code(baton, runs):
    @durable(name="dice")
    async def dice(ctx, /):
        await ctx.step(f"roll {random.random()}", lambda: 1)
        await ctx.wait_for("go")

    first = baton.worker([dice], code_version="1")
    run = baton.client.runs.start("dice", {})
    runs.suspended(run, "signal:go")
    first.stop()
    baton.worker([dice], code_version="1")

    run.signal("go")

    runs.until(run, lambda view: view.activity == "paused")
    assert "not deterministic" in runs.view(run)["pause"]["reason"]


def test_the_removed_decorator_names_the_one_to_use():
    with pytest.raises(ImportError, match="@durable"):
        from batonq import workflow  # noqa: F401
