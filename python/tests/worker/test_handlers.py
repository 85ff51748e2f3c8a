import asyncio
import functools
import logging
import sys
import threading
import time
from contextlib import suppress
from datetime import timedelta

import pytest
from worker_tasks import until

from batonq import BatonError, Fatal, JobFailedError, Worker, current_job, durable, task


def failure_of(job):
    with pytest.raises(JobFailedError) as failure:
        job.result(60)
    return failure.value.error


def test_def_and_async_def_run_side_by_side(baton):
    barrier = threading.Barrier(3, timeout=60)

    @task
    def blocking() -> int:
        return barrier.wait()

    async def asynchronous() -> int:
        return await asyncio.to_thread(barrier.wait)

    decorated = functools.wraps(asynchronous)(lambda: asynchronous())
    tasks = [blocking, task(asynchronous), task(decorated, name="decorated")]
    baton.worker(tasks)

    assert {job.result(60) for job in [one.enqueue() for one in tasks]} == {0, 1, 2}


def test_a_failure_has_its_python_line_and_cause(baton):
    @task(max_attempts=1)
    def divide(by: int) -> float:
        try:
            return 1 / by
        except ZeroDivisionError as error:
            raise ValueError("\0\ud800" + "😀" * 50_000) from error

    baton.worker([divide])

    error = failure_of(divide.enqueue(0))

    assert error.code == "ValueError"
    assert "return 1 / by" in error.stack
    assert "raise ValueError" in error.stack
    assert "batonq/" not in error.stack


@pytest.mark.parametrize("is_async", [False, True])
def test_no_exception_ends_the_worker_or_strands_its_job(baton, is_async):
    kinds = [SystemExit, KeyboardInterrupt, StopIteration, GeneratorExit, asyncio.CancelledError]

    def blocking(index: int) -> None:
        raise kinds[index]

    async def asynchronous(index: int) -> None:
        blocking(index)

    fail = task(asynchronous if is_async else blocking, max_attempts=1)
    baton.worker([fail], slots=1)

    for index, kind in enumerate(kinds):
        assert kind.__name__ in failure_of(fail.enqueue(index)).stack


def test_fatal_in_a_task_group_is_not_retried(baton):
    @task
    async def charge() -> None:
        async with asyncio.TaskGroup():
            raise Fatal("no funds", code="declined")

    baton.worker([charge])
    job = charge.enqueue()

    assert (failure_of(job).code, job.get().attempt) == ("declined", 1)


@pytest.mark.parametrize(("other", "attempts"), [(KeyError, 1), (OSError, 2)])
def test_a_task_group_is_fatal_if_all_its_errors_are_declared(baton, other, attempts):
    async def fail(kind):
        raise kind

    @task(fatal=KeyError, max_attempts=2)
    async def charge() -> None:
        async with asyncio.TaskGroup() as group:
            group.create_task(fail(KeyError))
            group.create_task(fail(other))

    baton.worker([charge])
    job = charge.enqueue()

    assert (failure_of(job).code, job.get().attempt) == ("ExceptionGroup", attempts)


def test_an_error_that_around_suppresses_is_no_success(baton):
    fail = task(lambda: sys.exit(1), name="fail", max_attempts=1)
    baton.worker([fail], around=lambda: suppress(SystemExit))

    assert "suppressed" in failure_of(fail.enqueue()).message


@pytest.mark.parametrize("value", [object(), float("nan")])
def test_a_result_without_json_is_not_retried(baton, value):
    odd = task(lambda: {"value": value}, name="odd")
    baton.worker([odd])
    job = odd.enqueue()

    assert failure_of(job).code == "invalid_result"
    assert job.get().attempt == 1


def test_a_thread_that_ignores_its_cancel_is_interrupted(baton):
    started, ended = threading.Event(), threading.Event()

    @task(cancel_grace=0)
    def spin(is_endless: bool) -> None:
        try:
            started.set()
            while is_endless:
                with suppress(Exception):
                    time.sleep(0.01)
        finally:
            ended.set()

    baton.worker([spin], slots=1)
    job = spin.enqueue(True)
    assert started.wait(60)

    job.cancel()

    assert ended.wait(60)
    assert spin.enqueue(False).result(60) is None
    until(lambda: job.get().state == "cancelled")


def test_a_timeout_shows_where_the_handler_waited(baton):
    @task(attempt_timeout="2s", max_attempts=1)
    async def wait() -> None:
        await asyncio.Event().wait()

    baton.worker([wait])

    error = failure_of(wait.enqueue())

    assert error.code == "timed_out"
    assert "Event().wait()" in error.stack


def test_each_job_gets_its_own_log_records(baton):
    @task
    def talk(number: int) -> None:
        logging.getLogger("shop").warning("order %d", number, extra={"odd": object})
        current_job().log.debug("%d", "no number")

    baton.worker([talk])

    for number, job in enumerate([talk.enqueue(number) for number in range(5)]):
        first, second = until(lambda job=job: len(lines := list(job.logs())) > 1 and lines)
        assert (first.level, first.message) == ("warn", f"order {number}")
        assert first.fields == {"odd": "<class 'object'>"}
        assert "no number" in second.message


def test_a_long_stream_arrives_whole_and_in_order(baton):
    @task
    def count() -> None:
        for number in range(3_000):
            current_job().stream("out").write([number, "x" * 1_000])

    baton.worker([count])

    *chunks, end = count.enqueue().stream("out")

    assert [chunk.value[0] for chunk in chunks] == list(range(3_000))
    assert end.state == "succeeded"


def test_a_limit_holds_back_only_jobs_with_its_key(baton):
    @task(limits=[{"key": "${input.customer}", "count": 1, "permits": 1}])
    def sync(customer: int, seconds: int) -> None:
        current_job().sleep(seconds)

    baton.worker([sync])
    first, second, other = sync.enqueue(1, 600), sync.enqueue(1, 0), sync.enqueue(2, 0)

    other.result(60)
    assert second.get().started_at is None
    first.cancel()
    assert second.result(60) is None


def test_a_worker_registers_schedules(baton):
    days = []

    @task(queue="reports")
    def report(day: str) -> None:
        days.append(day)

    report.schedule(every=timedelta(seconds=1), input={"day": "${tick.localDate}"}, slots=2)
    report.schedule(
        name="daily",
        cron="0 9 * * *",
        time_zone="Europe/Lisbon",
        clock_change={"skipped": "skip"},
        input={"day": "20"},
    )

    baton.worker([report])

    assert until(lambda: days)[0].startswith("20")
    assert baton.client.schedules.get("daily").rule["clockChange"]["skipped"] == "skip"


def test_a_refused_schedule_stops_the_start_and_applies_no_other(baton):
    report = task(lambda: None, name="report")
    report.schedule(name="bad", cron="61 * * * *")
    report.schedule(name="good", cron="0 9 * * *")

    with pytest.raises(BatonError, match='schedule "bad"'):
        baton.worker([report])

    with pytest.raises(BatonError, match="not found"):
        baton.client.schedules.get("good")


def test_a_worker_shares_the_loop_of_an_application(baton):
    @task
    async def loop_id() -> int:
        return id(asyncio.get_running_loop())

    async def application():
        async with Worker([loop_id]):
            assert await (await loop_id.aenqueue()).result(60) == await loop_id()

    asyncio.run(application())


def test_a_function_enqueues_only_in_its_steps(baton):
    calls = []
    note = task(lambda where: calls.append(where), name="note")

    @durable
    async def careless(ctx) -> None:
        await ctx.step("fine", lambda: note.enqueue("step").result(60))
        with suppress(Exception):
            note.enqueue("body")

    baton.worker([note, careless])

    with pytest.raises(BatonError, match="Each replay would repeat"):
        careless.start().result(60)
    assert calls == ["step"]


def test_a_blocking_wait_in_async_def_is_refused_and_deadlocks_nothing(baton):
    child = task(lambda: 1, name="child")

    @task(max_attempts=1)
    async def parent() -> None:
        child.enqueue().result(10)

    baton.worker([parent, child])

    assert "would block the worker" in failure_of(parent.enqueue()).message


def test_two_tasks_cannot_share_a_name():
    with pytest.raises(BatonError, match='both define "same"'):
        Worker([task(lambda: 1, name="same"), task(lambda: 2, name="same")])
