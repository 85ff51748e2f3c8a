"""A deadlock that one worker cannot prove is logged."""

import threading

import pytest
from worker_tasks import until

from batonq import durable, task

ALL_WAIT = "All slots of this worker wait"


@pytest.fixture(autouse=True)
def short_patience(monkeypatch):
    monkeypatch.setattr("batonq.worker.waits._WARNING_S", 0)
    monkeypatch.setattr("batonq.worker.runner.POLL_INTERVAL_S", 0.05)


@task
def child() -> None: ...


@task
def parent(slots: int = 1) -> None:
    child.using(slots=slots).enqueue().result()


isolated_parent = task(parent.function, name="isolated_parent", isolate=True)


@task(isolate=True, limits=[{"count": 1}])
def recursive() -> None:
    recursive.enqueue().result()


@pytest.mark.parametrize(("waiting", "prefetch"), [(parent, 1), (isolated_parent, 0)])
def test_with_prefetch_or_isolation(baton, caplog, waiting, prefetch):
    baton.worker([waiting, child], slots=1, prefetch=prefetch)

    waiting.enqueue()

    until(lambda: ALL_WAIT in caplog.text)


def test_on_each_of_two_workers(baton, caplog):
    together = threading.Barrier(2, timeout=60)

    @task
    def twin() -> None:
        together.wait()
        parent()

    for _ in range(2):
        baton.worker([twin, child], slots=1, prefetch=0)
        twin.enqueue()

    until(lambda: caplog.text.count(ALL_WAIT) == 2)


def test_an_isolated_handler_that_holds_the_permit_of_its_subtask(baton):
    baton.worker([recursive])

    job = recursive.enqueue()

    until(lambda: any("holds the permit" in line.message for line in job.logs()))


def test_a_subtask_that_needs_more_slots_than_are_left(baton, caplog):
    baton.worker([parent, child], slots=2, prefetch=0)

    parent.enqueue(slots=2)

    until(lambda: "needs several slots" in caplog.text)


def test_a_step_that_waits_in_the_last_slot(baton, caplog):
    @durable
    async def in_step(ctx) -> None:
        await ctx.step("wait", parent.function)

    baton.worker([in_step, child], slots=1, prefetch=0)

    in_step.start()

    until(lambda: ALL_WAIT in caplog.text)
