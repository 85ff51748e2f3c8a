"""What settles a step in doubt, and what must not."""

import asyncio
import builtins
from contextlib import contextmanager
from functools import partial

import pytest

from batonq import Decision, Fatal, RetryAfter, current_step, durable, task
from batonq.testing import MemoryRun


class Declined(Exception):
    pass


def an_order(answers, **options):
    """Each attempt of its charge takes the next answer. With None, it never ends."""

    async def charge():
        answer = answers.pop(0)
        if isinstance(answer, Exception):
            raise answer
        return answer or await asyncio.Event().wait()

    @durable
    async def order(ctx):
        await ctx.step("charge", charge, **{"compensate": print, "retry": {"base": 0}, **options})

    return order


def test_an_idempotent_step_is_repeated_under_its_key_to_undo_it():
    keys, refunds = [], []

    def charge():
        keys.append(current_step().idempotency_key)
        if len(keys) == 1:
            raise ConnectionError
        return "receipt"

    @durable
    async def order(ctx):
        await ctx.step("charge", charge, compensate=refunds.append, idempotent=True, max_attempts=1)

    run = MemoryRun(order.prepare())

    assert (run.unresolved, refunds, keys) == ([], ["receipt"], [keys[0]] * 2)


@pytest.mark.parametrize(
    ("other", "unresolved"), [(ConnectionError(), ["charge"]), (Declined(), []), (Fatal("no"), [])]
)
def test_a_group_had_no_effect_only_if_all_its_members_are_fatal(other, unresolved):
    group = builtins.ExceptionGroup("cards", [Fatal("no", code="declined"), other])

    run = MemoryRun(an_order([group], fatal=Declined).prepare())

    assert (run.error.code, run.unresolved) == ("declined", unresolved)


@pytest.mark.parametrize("attempts", [1, 2])
def test_no_refusal_settles_an_attempt_that_has_timed_out(baton, runs, attempts):
    answers = [None, Fatal("in progress"), Fatal("in progress")]
    order = an_order(answers, idempotent=True, timeout="50ms", max_attempts=attempts)
    baton.worker([order])

    assert [one.reason for one in runs.end(order.start()).unresolved] == ["in_doubt"]


@pytest.mark.parametrize("before", [[], [ConnectionError()]])
def test_a_retry_remembers_an_attempt_that_has_timed_out(baton, runs, before):
    answers = [*before, None, *[Fatal("in progress")] * 4]
    order = an_order(answers, idempotent=True, timeout="50ms", max_attempts=1)
    baton.worker([order])
    runs.end(run := order.start())

    runs.retry(run)

    assert [one.reason for one in runs.end(run).unresolved] == ["in_doubt"]


@pytest.mark.parametrize(("other", "unresolved"), [(OSError(), ["charge"]), (Declined(), [])])
def test_a_called_task_had_no_effect_only_if_its_whole_group_is_fatal(
    baton, runs, other, unresolved
):
    @task(fatal=Declined)
    async def charge() -> None:
        raise builtins.ExceptionGroup("cards", [Fatal("no", code="declined"), other])

    @durable
    async def order(ctx):
        await ctx.call("charge", charge.prepare(), compensate=print)

    baton.worker([order, charge])
    run = runs.end(order.start())

    assert (run.error.code, [one.step for one in run.unresolved]) == ("declined", unresolved)
    assert MemoryRun(order.prepare(), calls={charge: charge.function}).unresolved == unresolved


def test_a_refused_recovery_settles_attempts_that_have_ended():
    order = an_order([ConnectionError(), Fatal("no")], idempotent=True, max_attempts=1)

    assert MemoryRun(order.prepare()).unresolved == []


def test_a_recovery_that_middleware_prevents_settles_nothing(baton, runs):
    @contextmanager
    def around(step):
        if step.name == "charge.recover":
            raise OSError("the circuit is open")
        yield

    order = an_order([ConnectionError()], idempotent=True, max_attempts=1)
    baton.worker([order], around_step=around)

    assert [one.reason for one in runs.end(order.start()).unresolved] == ["in_doubt"]


@pytest.mark.parametrize(
    ("error", "replacement", "state"),
    [
        (Declined(), OSError(), "failed"),
        (Fatal("no"), OSError(), "failed"),
        (Declined(), RetryAfter(0), "succeeded"),
    ],
)
def test_a_wrapped_error_stays_fatal_unless_middleware_asks_for_a_retry(
    baton, runs, error, replacement, state
):
    @contextmanager
    def around(step):
        try:
            yield
        except Exception as cause:
            raise replacement from cause

    order = an_order([error, "receipt"], idempotent=True, fatal=Declined)
    baton.worker([order], around_step=around)
    end = runs.end(order.start())

    assert (end.state, end.unresolved) == (state, [])


def test_a_loop_over_another_list_pauses_before_it_reuses_a_key(baton, runs):
    paid: dict[str, str] = {}

    def unpaid() -> list[str]:
        return [one for one in ("ann", "bob") if one not in paid.values()]

    def pay(payee: str) -> None:
        if paid.setdefault(current_step().idempotency_key, payee) == payee == "ann":
            raise ConnectionError("The response was lost.")

    @durable(name="payroll")
    async def payroll(ctx, /):
        for payee in await ctx.step("list", unpaid):
            await ctx.step("pay", partial(pay, payee), max_attempts=1)

    baton.worker([payroll])
    run = baton.client.runs.start("payroll", {})
    with pytest.raises(Exception, match="was lost"):
        run.result(60)

    run.retry([Decision("list", "again"), Decision("pay", "happened")])

    runs.until(run, lambda view: view.activity == "paused")
    assert list(paid.values()) == ["ann"]
