"""The equivalents of Celery's features, each named by a word of its row in docs/moving.md."""

import asyncio
import os
import threading
import time
from contextlib import contextmanager
from datetime import UTC, datetime, timedelta

import psycopg
import pytest
from waits import failed, until

from batonq import (
    BatonError,
    Cancelled,
    Client,
    RetryAfter,
    WorkflowContext,
    current_job,
    durable,
    task,
)
from batonq.testing import eager

RETRY = {"base": "1ms"}


@task
def add(x: int, y: int) -> int:
    return x + y


@task
def now() -> float:
    return time.time()


@task(retry=RETRY)
def failing() -> None:
    raise ValueError("no good")


@task
def napping() -> None:
    current_job().progress("napping")
    current_job().sleep(600)


@task(isolate=True, max_attempts=1, attempt_timeout="2s", cancel_grace="100ms")
def hanging() -> None:
    time.sleep(600)


@task(isolate=True)
def process_id() -> int:
    return os.getpid()


@task(isolate=True, retry=RETRY)
def crashing() -> int:
    if current_job().attempt == 1:
        os._exit(1)
    return current_job().attempt


@durable
async def chained(ctx: WorkflowContext, x: int) -> int:
    return await ctx.call("second", add.prepare(await ctx.call("first", add.prepare(x, 1)), 10))


@durable
async def chord(ctx: WorkflowContext, count: int) -> int:
    calls = [ctx.call(f"add {n}", add.prepare(n, n)) for n in range(count)]
    return sum(await asyncio.gather(*calls))


def test_enqueue(serve):
    serve(add)
    assert add.enqueue(2, y=3).result() == 5
    assert Client().enqueue("add", {"x": 1, "y": 1}).result() == 2


def test_name(serve):
    serve(task(name="shop.one")(lambda: 1))
    assert Client().enqueue("shop.one", {}).result() == 1


def test_delay(serve):
    serve(now)
    earliest = time.time() + 0.4
    assert now.using(delay=0.4).enqueue().result() >= earliest


def test_run_at(serve):
    serve(now)
    at = datetime.now(UTC).replace(microsecond=0) + timedelta(seconds=1)
    assert now.using(run_at=at).enqueue().result() >= at.timestamp()


def test_queue_timeout(serve):
    serve(now)
    job = failed(now.using(queue="idle", queue_timeout="100ms").enqueue())
    assert (job.state, job.attempt, job.error.code) == ("dead", 0, "queue_timed_out")


def test_queue(serve):
    serve(add, queues=["mail"])
    other = add.enqueue(0, 0)
    assert add.using(queue="mail").enqueue(1, 1).result() == 2
    assert other.get().state == "queued"


def test_priority(serve):
    low, high = (now.using(priority=priority).enqueue() for priority in (1, 9))
    serve(now, slots=1)
    assert high.result() < low.result()


def test_tags(serve):
    @task
    def tagged() -> list[str]:
        return list(current_job().info.tags)

    serve(tagged)
    assert "request:7" in tagged.using(tags=["request:7"]).enqueue().result()


def test_tx(serve):
    serve(add)
    with psycopg.connect(os.environ["APPLICATION_DATABASE"]) as tx:
        rolled_back = Client().enqueue(add, {"x": 0, "y": 0}, tx=tx)
        tx.rollback()
        committed = Client().enqueue(add, {"x": 1, "y": 1}, tx=tx)
    assert committed.result() == 2
    with pytest.raises(BatonError, match=r"not found|roll"):
        rolled_back.result()


def test_result(serve):
    serve(add, failing)
    assert Client().job(add.enqueue(1, 2).id).result() == 3
    assert failed(failing.using(max_attempts=1).enqueue()).error.code == "ValueError"


def test_get(serve):
    assert add.using(delay="1h").enqueue(1, 2).get().state == "scheduled"


def test_cancel(serve):
    serve(napping)
    waiting, running = napping.using(delay="1h").enqueue(), napping.enqueue()
    until(lambda: running.get().progress)
    for job in (waiting, running):
        job.cancel()
        assert failed(job).state == "cancelled"


def test_delete(serve):
    serve(add)
    job = add.enqueue(1, 2)
    job.result()
    job.delete()
    with pytest.raises(BatonError) as refusal:
        job.get()
    assert refusal.value.code == "job_not_found"


def test_bulk_changes(serve):
    job = add.enqueue(1, 2)
    Client().bulk_changes.cancel({"queue": "default", "states": ["scheduled", "waiting", "queued"]})
    assert failed(job).state == "cancelled"


def test_retention(serve):
    @task(retention="1m")
    def brief() -> None: ...

    serve(brief)
    job = brief.enqueue()
    job.result()
    with psycopg.connect(os.environ["APPLICATION_DATABASE"], autocommit=True) as database:
        # Lets a minute pass for the job, and forgets the wait that could keep it.
        database.execute("delete from baton.job_wait")
        database.execute(
            "update baton.job_expiry set delete_at = delete_at - interval '1 minute'"
            " where job_id = %s",
            [job.id],
        )

    def is_deleted():
        try:
            return not job.get()
        except BatonError as error:
            return error.code == "job_not_found"

    assert until(is_deleted)


def test_current_job(serve):
    @task
    def own() -> tuple[str, int]:
        return current_job().id, current_job().attempt

    serve(own)
    job = own.enqueue()
    assert job.result() == (job.id, 1)


def test_progress(serve):
    serve(napping)
    job = napping.enqueue()
    assert next(update.progress for update in job.watch() if update.progress) == "napping"
    job.cancel()


def test_max_attempts(serve):
    serve(failing)
    assert failed(failing.using(max_attempts=5).enqueue()).attempt == 5


def minutes_until_retry(job):
    seen = until(lambda: (seen := job.get()).state == "scheduled" and seen)
    return round((seen.run_at - datetime.now(UTC)).total_seconds() / 60)


def test_retry(serve):
    serve(failing)
    job = failing.using(retry={"base": "10m", "max": "15m", "jitter": "none"}).enqueue()
    assert minutes_until_retry(job) == 10
    job.change(delay=0)
    assert minutes_until_retry(job) == 15


def test_retryafter(serve):
    @task
    def busy() -> None:
        raise RetryAfter(420)

    serve(busy)
    assert minutes_until_retry(busy.enqueue()) == 7


def test_fatal(serve):
    @task(fatal=[ValueError])
    def refusing() -> None:
        raise ValueError("no good")

    serve(refusing)
    assert failed(refusing.enqueue()).attempt == 1


def test_cancelled(serve):
    @task
    def obsolete() -> None:
        raise Cancelled("obsolete")

    serve(obsolete)
    assert failed(obsolete.enqueue()).state == "cancelled"


def test_default(serve):
    serve(crashing)
    assert crashing.enqueue().result() == 2


def test_idempotent(serve):
    serve(crashing)
    job = failed(crashing.using(idempotent=False).enqueue())
    assert (job.attempt, job.error.code) == (1, "in_doubt")


def test_on_failure(serve):
    told = []

    @task(max_attempts=2, retry=RETRY, on_failure=told.append)
    def hooked(n: int) -> None:
        raise ValueError("no good")

    serve(hooked)
    hooked.enqueue(7)
    assert [(one.input, one.code, one.attempt) for one in until(lambda: told)] == [
        ({"n": 7}, "ValueError", 2)
    ]


def test_attempt_timeout(serve):
    serve(napping)
    job = failed(napping.using(attempt_timeout="200ms", max_attempts=1).enqueue())
    assert job.error.code == "timed_out"


def test_isolate(serve):
    serve(hanging, process_id, slots=1)
    assert failed(hanging.enqueue()).error.code == "timed_out"
    assert process_id.enqueue().result() != os.getpid()


def test_jobs_per_process(serve):
    serve(process_id, slots=1, jobs_per_process=1)
    assert process_id.enqueue().result() != process_id.enqueue().result()


def test_rate(serve):
    @task(limits=[{"rate": {"count": 1, "per": "1h"}}])
    def rare() -> None: ...

    serve(rare)
    serve(rare)
    rare.enqueue().result()
    second = rare.enqueue()
    assert until(lambda: second.get().state == "waiting")


def test_schedule(serve):
    ticks = []

    @task
    def tick() -> None:
        ticks.append(current_job().id)

    tick.schedule(every="1s")
    serve(tick)
    assert until(lambda: len(set(ticks)) >= 2)


def test_enqueue_many(serve):
    serve(add)
    jobs = Client().enqueue_many([add.prepare(n, n) for n in range(3)])
    assert [job.result() for job in jobs] == [0, 2, 4]


def test_call(serve):
    serve(add, chained)
    assert chained.start(1).result() == 12


def test_gather(serve):
    serve(add, chord)
    assert chord.start(4).result() == 12


def test_slots(serve):
    both = threading.Barrier(2, timeout=30)

    @task(max_attempts=1)
    def meeting() -> int:
        return both.wait()

    serve(meeting, slots=2)
    jobs = [meeting.enqueue(), meeting.enqueue()]
    assert sorted(job.result() for job in jobs) == [0, 1]


def test_before_enqueue(serve):
    serve(add)
    client = Client(before_enqueue=lambda job: job.options["tags"].append("seen"))
    assert "seen" in client.enqueue(add, {"x": 1, "y": 1}).get().tags


def test_around(serve):
    seen = []

    @contextmanager
    def around():
        seen.append("before")
        yield
        seen.append("after")

    serve(add, around=around)
    add.enqueue(1, 1).result()
    assert seen == ["before", "after"]


def test_eager():
    with eager():
        assert add.enqueue(2, 3).result() == 5
