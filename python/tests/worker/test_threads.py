"""A thread of `asyncio.to_thread` outlives the cancellation of its handler."""

import asyncio
import os
import threading

import pytest
from worker_tasks import is_alive, until

from batonq import Worker, current_job, task

LIMITED = {"limits": [{"count": 1}], "cancel_grace": 0}
release = threading.Event()


@pytest.fixture(autouse=True)
def released_at_the_end():
    release.clear()
    yield
    release.set()


async def convert() -> None:
    def work():
        current_job().progress(os.getpid())
        release.wait(200)

    await asyncio.to_thread(work)


isolated = task(convert, name="isolated", isolate=True, limits=[{"count": 1}], cancel_grace=1)


def cancelled_in_thread(one):
    job = one.enqueue()
    until(lambda: job.get().progress)
    job.cancel()
    return job


def test_it_keeps_the_permit_until_it_ends(baton):
    limited = task(convert, **LIMITED)
    baton.worker([limited])

    first = cancelled_in_thread(limited)
    second = limited.enqueue()

    until(lambda: any(f"Job {first.id}" in hold.message for hold in second.get().holds))
    assert second.get().started_at is None
    release.set()
    second.result(60)
    assert first.get().state == "cancelled"


def test_it_is_killed_with_an_isolated_process_that_has_a_permit(baton):
    baton.worker([isolated])
    job = isolated.enqueue()
    pid = until(lambda: job.get().progress)

    job.cancel()

    until(lambda: job.get().state == "cancelled")
    assert not is_alive(pid)


def test_a_job_without_a_permit_does_not_wait_for_it(baton):
    plain = task(convert, cancel_grace="1h")
    baton.worker([plain])

    job = cancelled_in_thread(plain)

    until(lambda: job.get().state == "cancelled")


def test_a_worker_on_the_loop_of_an_application_warns_of_it(baton, caplog):
    limited = task(convert, **LIMITED)

    async def application():
        async with Worker([limited]):
            await asyncio.to_thread(cancelled_in_thread, limited)
        release.set()

    asyncio.run(application())

    assert "without its permit" in caplog.text
