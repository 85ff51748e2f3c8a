"""The situations of pitfalls.slow.test.ts that Python's clients and workers take part in."""

import os
import time
from contextlib import suppress
from typing import Any

import psycopg
import pytest
from waits import failed, until

from batonq import BatonError, Client, Fatal, current_job, task

RETRY = {"base": "1ms"}
TOLD = []


def begin():
    return psycopg.connect(os.environ["APPLICATION_DATABASE"])


@task
def refusing(n: int) -> None:
    raise Fatal("refused")


@task
def echo(n: int) -> int:
    return n


@task(
    isolate=True,
    max_attempts=1,
    attempt_timeout="2s",
    cancel_grace="100ms",
    on_failure=lambda failure: TOLD.append(failure.code),
)
def hanging(n: int) -> None:
    time.sleep(600)


def test_deleting_an_older_job_leaves_the_key_to_the_newer_job(serve):
    serve(refusing)
    older = refusing.using(unique_key="k").enqueue(1)
    failed(older)
    newer = refusing.using(unique_key="k", delay="1h").enqueue(2)
    with pytest.raises(BatonError) as refusal:
        older.redrive()
    assert refusal.value.code == "unique_conflict"
    older.delete()
    assert Client().find_job(refusing, unique_key="k").id == newer.id


def test_a_key_is_free_after_a_job_that_was_cancelled_and_deleted(serve):
    serve(echo)
    job = echo.using(unique_key="k", delay="1h").enqueue(1)
    job.cancel()
    job.delete()
    assert echo.using(unique_key="k").enqueue(2).result() == 2


def test_a_bulk_redrive_of_two_jobs_with_one_key_skips_one(serve):
    @task
    def work(n: int) -> None:
        if current_job().attempt == 1:
            raise Fatal("refused")
        until(lambda: finished)

    finished = []
    serve(work)
    for key in ["k", "k", "other"]:
        failed(work.using(unique_key=key).enqueue(1))
    bulk = Client().bulk_changes
    done = bulk.wait(bulk.redrive({"task": "work"}).id)
    finished.append(True)
    assert (done.changed_count, [job.reason for job in done.skipped]) == (2, ["unique_key_in_use"])


def test_hurried_jobs_start_by_priority_and_a_postponed_job_does_not_start(serve):
    started = []

    @task
    def work(n: int) -> None:
        started.append(n)

    low, high, postponed = (work.using(delay="1h").enqueue(n) for n in range(3))
    postponed.change(delay=0, priority=9)
    postponed.change(delay=2**31 / 1000 + 1)
    low.change(delay=0, priority=-1)
    high.change(priority=1)
    high.change(delay=0)
    serve(work, slots=1, prefetch=0)
    low.result()
    assert started == [1, 0]


def test_a_hook_runs_for_a_process_that_is_killed_at_its_timeout(serve):
    serve(hanging, slots=1)
    hanging.enqueue(1)
    assert until(lambda: TOLD) == ["timed_out"]


def test_a_hook_is_retried_for_a_job_that_is_deleted_at_once(serve):
    told = []

    def hook(failure):
        if current_job().attempt == 1:
            raise OSError("down")
        told.append(failure.input)

    @task(on_failure={"run": hook, "retry": RETRY})
    def work(n: int) -> None:
        raise Fatal("a NUL: \0")

    serve(work)
    job = work.enqueue(7)
    failed(job)

    def is_deleted():
        try:
            job.delete()
        except BatonError as error:
            if error.details.get("reason") != "hook_unfinished":
                raise
            return False
        return True

    until(is_deleted)
    assert told == [{"n": 7}]


def test_a_checkpoint_with_a_nul_or_a_falsy_value_reaches_the_next_attempt(serve):
    @task(retry=RETRY)
    def work(value: Any) -> Any:
        if current_job().attempt > 1:
            return [current_job().load_checkpoint()]
        current_job().save_checkpoint(value)
        raise ValueError("a NUL: \0")

    serve(work)
    for value in ["a\0b", 0, False, ""]:
        assert work.enqueue(value).result() == [value]


def test_a_transaction_that_swallows_an_sql_error_does_not_count_as_committed(serve):
    def book(tx):
        job = current_job()
        tx.execute("insert into effect values (%s, %s)", [job.id, str(job.attempt)])
        if job.attempt == 1:
            with suppress(psycopg.Error):
                tx.execute("select 1 / 0")

    @task(retry=RETRY)
    def work(n: int) -> None:
        current_job().transaction("book", begin, book)
        if current_job().attempt == 2:
            raise OSError("down")

    serve(work)
    job = work.enqueue(1)
    job.result()
    with begin() as tx:
        rows = tx.execute("select name from effect where namespace = %s", [job.id]).fetchall()
    assert rows == [("2",)]
