"""One job never harms another."""

import asyncio
import os
import sys
import threading
import time
from importlib import import_module
from pathlib import Path

import pytest
from worker_tasks import until

from batonq import BatonError, JobFailedError, current_job, current_step, durable, task
from batonq.client.http.driver import block


@pytest.fixture
def blocker():
    """A task that blocks the event loop until `release` is set."""
    began, release = threading.Event(), threading.Event()

    @task
    async def blocks():
        began.set()
        release.wait(100)

    yield blocks, began, release
    release.set()


@task(max_attempts=1, attempt_timeout=1, cancel_grace=0)
def healthy() -> int:
    return current_job().info.failure_count


def blocking_once(is_ready, blocks):
    """It is running before its neighbours, so no request uses up their timeouts."""

    async def block_when_ready():
        is_waiting.set()
        await asyncio.to_thread(until, is_ready)
        await blocks.function()

    is_waiting = threading.Event()
    return block_when_ready, is_waiting


def states_of_workers(baton):
    return [one["state"] for one in block(baton.client._api.get("/workers"))["items"]]


@pytest.mark.parametrize("has_other_worker", [False, True])
def test_a_blocked_worker_returns_the_jobs_that_it_cannot_begin(baton, blocker, has_other_worker):
    blocks, began, release = blocker
    baton.worker([blocks, healthy])
    blocking = blocks.enqueue()
    began.wait(60)

    jobs = [healthy.enqueue() for _ in range(5)]
    until(lambda: states_of_workers(baton) == ["draining"])
    baton.worker([healthy]) if has_other_worker else release.set()

    assert [job.result(60) for job in jobs] == [0] * 5
    release.set()
    blocking.result(60)
    assert blocking.get().attempt == 1
    until(lambda: set(states_of_workers(baton)) == {"active"})


def test_each_job_of_a_stream_that_blocks_runs_once(baton, caplog):
    runs = []

    @task(max_attempts=1)
    async def hog(number: int):
        runs.append(number)
        time.sleep(1.52)

    jobs = [hog.enqueue(number) for number in range(4)]
    baton.worker([hog])

    assert [job.result(60) for job in jobs] == [None] * 4
    assert sorted(runs) == [0, 1, 2, 3]
    assert "abandoned" not in caplog.text


def test_a_worker_that_goes_on_leaves_the_schedules_of_a_later_one(baton, blocker):
    blocks, began, release = blocker
    old, new = (task(lambda: None, name="report") for _ in range(2))
    old.schedule(cron="0 1 1 1 *")
    new.schedule(cron="0 2 1 1 *")
    baton.worker([blocks, old])
    baton.worker([new])
    blocks.enqueue()
    began.wait(60)
    returned = blocks.enqueue()
    until(lambda: "draining" in states_of_workers(baton))

    release.set()
    returned.result(60)
    blocks.enqueue().result(60)

    [schedule] = block(baton.client._api.get("/schedules"))["items"]
    assert schedule["rule"]["cron"] == ["0 2 1 1 *"]


def test_running_jobs_do_not_time_out_for_a_neighbour_that_blocks(baton, blocker, caplog):
    blocks, began, release = blocker

    @task(max_attempts=1, attempt_timeout=4, cancel_grace=0)
    def in_thread():
        current_job().progress(1)
        return began.wait(60)

    @task(max_attempts=1, attempt_timeout=4, cancel_grace=0)
    async def on_loop():
        current_job().progress(1)
        return await asyncio.to_thread(began.wait, 60)

    baton.worker([blocks, in_thread, on_loop])
    jobs = [in_thread.enqueue(), on_loop.enqueue()]
    until(lambda: all(job.get().progress for job in jobs))

    with pytest.raises(JobFailedError, match="blocked the worker"):
        blocks.using(max_attempts=1, attempt_timeout=5, cancel_grace=0).enqueue().result(60)
    release.set()

    assert [job.result(60) for job in jobs] == [True, True]
    assert "blocks the event loop" in caplog.text and "release.wait(100)" in caplog.text


def test_a_step_that_blocks_is_logged_and_repeats_no_job(baton, blocker, caplog):
    blocks, began, release = blocker
    runs = []
    step, is_waiting = blocking_once(lambda: runs, blocks)

    @task(attempt_timeout=4, cancel_grace=0)
    def neighbour():
        runs.append(1)
        began.wait(60)

    @durable
    async def in_step(ctx):
        await ctx.step("block", step)

    baton.worker([in_step, neighbour])
    in_step.start()
    assert is_waiting.wait(60)
    job = neighbour.enqueue()
    began.wait(60)

    # Beyond the neighbour's timeout.
    baton.worker([healthy])
    healthy.using(delay=4, attempt_timeout=60).enqueue().result(60)
    release.set()

    job.result(60)
    assert runs == [1]
    assert "release.wait(100)" in caplog.text


def test_a_job_that_blocks_right_after_another_keeps_its_timeout(baton, blocker):
    _, _, release = blocker
    together = asyncio.Event()

    @task(max_attempts=1, cancel_grace=0)
    async def hog(is_first: bool):
        if is_first:
            current_job().progress(1)
            await together.wait()
            time.sleep(1.5)
        else:
            together.set()
            await asyncio.sleep(0)
            release.wait(100)

    baton.worker([hog])
    first = hog.enqueue(True)
    until(lambda: first.get().progress)
    second = hog.using(attempt_timeout=3).enqueue(False)

    assert first.result(30) is None
    with pytest.raises(JobFailedError, match="timed_out"):
        second.result(30)


def test_a_step_that_ends_while_the_loop_is_blocked_runs_once(baton, blocker):
    blocks, began, release = blocker
    keys = []
    function, is_waiting = blocking_once(lambda: keys, blocks)
    hog = task(function, name="hog")

    def charge():
        keys.append(current_step().idempotency_key)
        began.wait(60)

    @durable
    async def pay(ctx):
        await ctx.step("charge", charge, timeout=3)

    baton.worker([hog, pay])
    hog.enqueue()
    assert is_waiting.wait(60)
    run = pay.start()
    assert began.wait(60)

    # Beyond the step's timeout.
    baton.worker([healthy])
    healthy.using(delay=4, attempt_timeout=60).enqueue().result(60)
    release.set()

    run.result(60)
    assert len(keys) == 1


def test_a_handler_keeps_its_permit_until_its_thread_ends(baton):
    inside, lock = [], threading.Lock()

    @task(attempt_timeout=0.2, cancel_grace=0, max_attempts=1, limits=[{"count": 1}])
    def convert(is_stubborn: bool) -> int:
        inside.append(1)
        try:
            # No exception can interrupt it.
            return lock.acquire(timeout=100) if is_stubborn else len(inside)
        finally:
            inside.pop()

    def stuck_job():
        """On a busy machine, the timeout can come before the handler has begun."""
        job = convert.enqueue(True)
        until(lambda: inside or job.get().finished_at)
        return inside and job

    baton.worker([convert])
    with lock:
        first = until(stuck_job)
        second = convert.using(attempt_timeout=60).enqueue(False)

        until(lambda: any(f"Job {first.id}" in hold.message for hold in second.get().holds))

    assert second.result(60) == 1
    assert first.get().error.code == "timed_out"


def test_waits_for_subtasks_that_fill_all_slots_do_not_hang(baton):
    together = threading.Barrier(2)

    @task
    def child() -> int:
        return 1

    @task(max_attempts=1)
    def parent() -> int:
        together.wait(60)
        return child.enqueue().result()

    baton.worker([parent, child], slots=2)
    jobs = [parent.enqueue(), parent.enqueue()]
    until(lambda: all(job.get().finished_at for job in jobs))

    ends = {job.get().state: job.get().error for job in jobs}
    assert ends.keys() == {"succeeded", "dead"} and ends["dead"].code == "deadlock"


@pytest.fixture
def module_with(tmp_path, monkeypatch):
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setattr(sys, "dont_write_bytecode", True)

    def make(options=""):
        name = f"app_{os.urandom(4).hex()}"
        code = f"from batonq import task\n@task({options})\ndef delete(): return __name__\n"
        (tmp_path / f"{name}.py").write_text(code)
        sys.path_importer_cache.clear()
        return import_module(name)

    return make


def test_two_functions_of_one_code_base_cannot_share_a_name(baton, module_with, caplog):
    users, invoices = module_with("max_attempts=7"), module_with()
    baton.worker([users])

    with pytest.raises(BatonError, match=f"and so does {users.__name__}:delete"):
        baton.worker([invoices])

    assert invoices.delete.enqueue().get().max_attempts == 7
    assert 'both define "delete"' in caplog.text


def test_a_name_that_is_shared_on_purpose_only_warns(baton, module_with, caplog):
    users = module_with()
    baton.worker([users])

    baton.worker([task(lambda: None, name="delete")])

    assert f"and so does {users.__name__}:delete" in caplog.text


def test_a_function_can_move_in_a_rolling_deployment(baton, module_with, caplog):
    def findings():
        return block(baton.client._api.get("/diagnosis"))["findings"]

    old, new = module_with(), module_with("max_attempts=7")
    before = baton.worker([old])
    Path(old.__file__).write_text("@login_required\ndef delete(request): ...\n")

    baton.worker([new])

    assert "Unless it has moved" in caplog.text
    # The new worker connects again once it has accepted its namesake.
    until(lambda: any(new.__name__ in one["message"] for one in findings()))
    before.__exit__()
    until(lambda: states_of_workers(baton).count("active") == 1)
    assert new.delete.enqueue().result(60) == new.__name__
    until(lambda: block(baton.client._api.get("/tasks/delete"))["maxAttempts"] == 7)


def test_a_worker_that_resumes_keeps_the_definitions_of_a_newer_one(baton, blocker):
    blocks, began, release = blocker
    baton.worker([blocks, healthy])
    blocks.enqueue()
    began.wait(60)
    healthy.enqueue()
    until(lambda: states_of_workers(baton) == ["draining"])
    baton.worker([task(healthy.function, max_attempts=7)])

    release.set()

    until(lambda: states_of_workers(baton) == ["active"] * 2)
    assert block(baton.client._api.get("/tasks/healthy"))["maxAttempts"] == 7


def test_equal_names_in_queues_of_their_own_keep_working(baton, module_with):
    modules = [module_with(f'queue="{queue}"') for queue in ("users", "invoices")]
    for module in modules:
        baton.worker([module])

    assert [one.delete.enqueue().result(60) for one in modules] == [one.__name__ for one in modules]
