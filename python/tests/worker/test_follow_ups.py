"""Jobs that a handler submits."""

import asyncio
from concurrent.futures import ThreadPoolExecutor
from contextvars import copy_context

import pytest

from batonq import BatonError, current_job, durable, task


def test_a_retried_handler_creates_each_follow_up_job_once(baton):
    ids = []

    @task()
    def pay_out(cents: int) -> int:
        return cents

    @task(max_attempts=3, retry={"base": "1ms"})
    def settle() -> None:
        later = pay_out.using(delay=f"{current_job().attempt}m")
        ids.extend(later.enqueue(cents).id for cents in (900, 900, 5))
        ids.extend(job.id for job in baton.client.enqueue_many([pay_out.prepare(7)]))
        if current_job().attempt < 3:
            raise ConnectionError

    baton.worker([pay_out, settle])

    settle.enqueue().result(60)

    assert (len(ids), len(set(ids))) == (12, 4)


def test_a_failed_submit_that_is_repeated_creates_its_jobs_once(baton):
    ids = []

    @task()
    def pay_out(cents: int) -> int:
        return cents

    @task(max_attempts=2, retry={"base": "1ms"})
    def settle() -> None:
        calls = [pay_out.prepare(7), pay_out.prepare(7)]
        if current_job().attempt == 1:
            with pytest.raises(BatonError, match="task"):
                baton.client.enqueue(pay_out.name, {"cents": 7})
            taken = pay_out.using(unique_key="one", on_conflict="reject", delay="1h")
            taken.enqueue(1)
            with pytest.raises(BatonError, match="unique key"):
                baton.client.enqueue_many([*calls, taken.prepare(2)])
        ids.append(baton.client.enqueue(pay_out.name, {"cents": 7}).id)
        ids.extend(job.id for job in baton.client.enqueue_many(calls))
        if current_job().attempt == 1:
            raise ConnectionError

    baton.worker([settle])

    settle.enqueue().result(60)

    assert (ids[3:], len(set(ids))) == (ids[:3], 3)


def test_a_retried_handler_starts_each_run_once(baton):
    ids = []

    @durable
    async def ship(ctx, order: int) -> int:
        return order

    @task(max_attempts=2, retry={"base": "1ms"})
    def settle() -> None:
        later = ship.using(delay=f"{current_job().attempt}m")
        ids.extend(later.start(order).id for order in (1, 1, 2))
        if current_job().attempt == 1:
            raise ConnectionError

    baton.worker([ship, settle])

    settle.enqueue().result(60)

    assert (ids[3:], len(set(ids))) == (ids[:3], 3)


def test_a_call_that_equals_one_before_the_loaded_checkpoint_is_refused(baton):
    ids, errors = [], []

    @task()
    def pay_out(cents: int) -> int:
        return cents

    @durable
    async def ship(ctx, order: int) -> int:
        return order

    @task(max_attempts=2, retry={"base": "1ms"})
    def settle() -> None:
        if current_job().load_checkpoint() is None:
            ids.extend([pay_out.enqueue(9).id, ship.start(9).id])
            current_job().save_checkpoint(1)
            raise ConnectionError
        for submit in (pay_out.enqueue, ship.start):
            with pytest.raises(BatonError, match="has the position") as raised:
                submit(9)
            errors.append(str(raised.value))

    baton.worker([pay_out, ship, settle])

    settle.enqueue().result(60)

    assert [id in error for id, error in zip(ids, errors, strict=True)] == [True, True]


def test_calls_from_the_default_executor_of_the_loop_create_their_jobs_once(baton):
    ids = []

    @task()
    def pay_out(cents: int) -> int:
        return cents

    @task(max_attempts=2, retry={"base": "1ms"})
    async def settle(order: int) -> None:
        job = await asyncio.get_running_loop().run_in_executor(None, pay_out.enqueue, 9)
        ids.append(job.id)
        if current_job().attempt == 1:
            raise ConnectionError

    baton.worker([settle])

    for order in (1, 2):
        settle.enqueue(order).result(60)

    assert ids[0] == ids[1] != ids[2] == ids[3]


def test_calls_from_a_shared_pool_with_a_copied_context_create_their_jobs_once(baton):
    ids = []

    @task()
    def pay_out(cents: int) -> int:
        return cents

    @task(max_attempts=2, retry={"base": "1ms"})
    def settle(order: int) -> None:
        ids.append(pool.submit(copy_context().run, pay_out.enqueue, 9).result().id)
        if current_job().attempt == 1:
            raise ConnectionError

    baton.worker([settle])

    with ThreadPoolExecutor(1) as pool:
        for order in (1, 2):
            settle.enqueue(order).result(60)

    assert ids[0] == ids[1] != ids[2] == ids[3]
