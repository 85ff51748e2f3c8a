"""A function of 0.2 is told where later releases treat it differently."""

import asyncio
from datetime import date

import pytest

from batonq import Fatal, RunFailedError, durable, task, workflow
from batonq.warn_once import warn_once


@task
def quote():
    return {"day": date(2027, 1, 2)}


@task
def count():
    return {"count": 1}


@task
def typed_quote() -> date:
    return date(2027, 1, 2)


@pytest.fixture(autouse=True)
def _no_earlier_warnings():
    warn_once.cache_clear()


@pytest.mark.parametrize(
    ("define", "called", "release", "warning_count"),
    [
        (workflow, quote, "", 1),
        (workflow, quote, "0.4", 0),
        (workflow, count, "", 0),
        (workflow, typed_quote, "", 0),
        (durable, quote, "", 0),
    ],
)
def test_a_value_that_was_once_text_gets_one_warning(
    baton, caplog, monkeypatch, define, called, release, warning_count
):
    monkeypatch.setenv("BATON_PYTHON_RESULTS", release)

    @define
    async def order(ctx) -> None:
        for name in ("first", "second"):
            await ctx.call(name, called.prepare())

    baton.worker([called, order])
    order.start().result(60)

    assert caplog.text.count("BATON_PYTHON_RESULTS=0.2") == warning_count


@pytest.mark.parametrize(("is_strict", "warning_count"), [(False, 1), (True, 0)])
def test_a_call_that_outlasts_an_error_gets_a_warning(baton, caplog, is_strict, warning_count):
    def decline() -> None:
        raise Fatal("Declined.")

    @task
    async def remind() -> None:
        # Under `strict`, the cancel ends this wait.
        while "step remind is open" not in caplog.text:
            await asyncio.sleep(0.02)

    @workflow(strict=is_strict)
    async def order(ctx) -> None:
        await asyncio.gather(ctx.call("remind", remind.prepare()), ctx.step("pay", decline))

    baton.worker([remind, order])
    with pytest.raises(RunFailedError):
        order.start().result(60)

    assert caplog.text.count("step remind is open") == warning_count
