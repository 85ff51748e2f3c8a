"""In eager mode, a job ends as it would on a worker."""

import asyncio
import threading
from concurrent.futures import ThreadPoolExecutor
from uuid import UUID

import pytest

from batonq import BatonError, Client, JobFailedError, current_job, durable, task
from batonq.testing import eager

pytestmark = pytest.mark.usefixtures("baton_eager")


@task
def add(x: int, y: int = 0) -> int:
    return x + y


@task
async def later(x: int) -> int:
    await asyncio.sleep(0)
    return await (await add.aenqueue(x, 1)).result()


def test_each_attempt_gets_its_own_arguments_and_the_last_one_counts():
    @task(max_attempts=3)
    def flaky(seen: list[int]) -> list[int]:
        seen.append(current_job().attempt)
        if current_job().attempt < 3:
            raise ValueError("not yet")
        return seen

    given = [0]

    assert (flaky.enqueue(given).result(), given) == ([0, 3], [0])


def test_a_failure_is_logged_and_raised_by_the_result(caplog):
    @task(max_attempts=2)
    def broken():
        raise ValueError("no luck")

    job = broken.enqueue()

    with pytest.raises(JobFailedError, match="no luck"):
        job.result()
    assert (job.get().state, len(caplog.records)) == ("dead", 2)


def test_values_are_encoded():
    @task
    def kinds(pair: tuple[int, int], id: UUID) -> list[str]:
        return [type(pair).__name__, type(id).__name__]

    assert kinds.enqueue([1, 2], str(UUID(int=1))).result() == ["tuple", "UUID"]


@pytest.mark.parametrize("text", ["${secret.key}", "$${secret.key}", "x" * 3_000_000], ids=len)
def test_text_arrives_unchanged(text):
    @task
    def same(given: str) -> str:
        return given

    assert same.enqueue(text).result() == text


def test_tasks_wait_for_tasks_and_keep_their_own_job():
    @task
    def outer() -> bool:
        own = current_job().id
        return later.enqueue(1).result() == 2 and current_job().id == own

    async def within_a_loop():
        return [outer.enqueue().result(), await (await outer.aenqueue()).result()]

    assert [outer.enqueue().result(), *asyncio.run(within_a_loop())] == [True] * 3


def test_concurrent_callers_run_their_own_tasks_in_their_own_threads():
    together = threading.Barrier(8, timeout=120)

    def call(number):
        @task(name=f"own-{number}", max_attempts=1)
        def own() -> int:
            together.wait()
            return threading.get_ident()

        return own.enqueue().result() == threading.get_ident()

    with ThreadPoolExecutor(8) as threads:
        assert all(threads.map(call, range(8)))


def test_concurrent_coroutines_get_their_own_results():
    async def call(number):
        return await (await (later if number % 2 else add).aenqueue(number)).result()

    async def calls():
        return await asyncio.gather(*map(call, range(4)))

    assert asyncio.run(calls()) == [0, 2, 2, 4]


def test_a_key_holds_while_its_job_runs_and_within_its_namespace():
    @task
    def again() -> str:
        job = again.using(idempotency_key="k").enqueue()
        return f"{job.is_duplicate} {job.get().state}"

    assert again.using(idempotency_key="k").enqueue().result() == "True running"
    jobs = [Client(namespace=one).enqueue(add, {"x": 1}, idempotency_key="k") for one in "aab"]
    assert [job.is_duplicate for job in jobs] == [False, True, False]


def test_a_key_ends_with_its_block():
    @eager()
    def is_duplicate():
        return add.using(idempotency_key="k", delay="30d").enqueue(1).is_duplicate

    assert [is_duplicate(), is_duplicate()] == [False, False]


def test_it_decorates_a_coroutine_function():
    @eager()
    async def is_duplicate():
        return (await add.using(idempotency_key="k").aenqueue(1)).is_duplicate

    assert [asyncio.run(is_duplicate()), asyncio.run(is_duplicate())] == [False, False]


def test_enqueues_many_and_by_name():
    jobs = Client().enqueue_many([add.prepare(1), later.prepare(1)])

    assert [job.result() for job in jobs] == [1, 2]
    assert Client().enqueue(later.name, {"x": 2}).result() == 3


def test_refuses_what_needs_a_server():
    @durable
    async def flow(ctx): ...

    job = add.enqueue(1)

    for call in (
        flow.start,
        job.cancel,
        lambda: list(job.stream("out")),
        lambda: list(job.watch()),
    ):
        with pytest.raises(BatonError, match="eager mode"):
            call()
