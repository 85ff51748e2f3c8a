from contextlib import nullcontext

import pytest

from batonq import BatonError, JobFailedError, RetryAfter, current_job, durable, task
from batonq.testing import eager


@pytest.mark.parametrize("mode", [nullcontext, eager])
@pytest.mark.parametrize("of_task", [False, True])
def test_only_an_attempt_that_asks_for_it_is_repeated(baton, mode, of_task):
    attempts = []

    @task(idempotent=of_task, max_attempts=9, retry={"base": "1ms"})
    def pay() -> None:
        attempts.append(current_job().attempt)
        raise RetryAfter("1ms") if len(attempts) == 1 else TimeoutError()

    baton.worker([pay])

    with mode(), pytest.raises(JobFailedError) as failure:
        pay.using(idempotent=not of_task).enqueue().result(60)

    assert (failure.value.error.code, attempts) == ("in_doubt", [1, 2])


@pytest.mark.parametrize(
    ("of_call", "of_task", "count"), [(False, None, 1), (True, False, 1), (None, None, 3)]
)
def test_only_an_explicit_declaration_takes_the_retries_of_a_call(baton, of_call, of_task, count):
    attempts = []

    @task(name="pay", idempotent=of_task, max_attempts=3, retry={"base": "1ms"})
    def pay() -> None:
        attempts.append(current_job().attempt)
        raise TimeoutError

    @durable
    async def order(ctx) -> None:
        await ctx.call("pay", "pay", {}, idempotent=of_call, compensate=lambda _: None)

    baton.worker([pay, order])

    with pytest.raises(BatonError):
        order.start().result(60)

    assert len(attempts) == count
