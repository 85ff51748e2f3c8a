"""Hooks, checkpoints and transactions around a rollback. See handlers.slow.test.ts."""

import queue
import sys
from contextlib import suppress

import psycopg

from batonq import BatonError, Client, JobFailedError, Worker, current_job, task

told = queue.Queue()


@task(on_failure=lambda failure: told.put(failure.code))
def hooked() -> None: ...


@task(max_attempts=1)
def resuming() -> str:
    if saved := current_job().load_checkpoint():
        return saved
    current_job().save_checkpoint("half")
    raise OSError("interrupted")


def before():
    with Worker([hooked, resuming]), suppress(JobFailedError):
        job = resuming.enqueue()
        print(job.id)
        job.result()


def rolled_back(job):
    try:
        with Worker([hooked]):
            pass
    except BatonError as error:
        print("worker:", error)
    with suppress(JobFailedError):
        hooked.using(queue_timeout="1ms").enqueue().result()
    with Worker([resuming]):
        job.redrive()
        try:
            job.result()
        except JobFailedError as error:
            print("checkpoint:", error.job.error.message)


def after(job):
    with Worker([hooked, resuming]):
        job.redrive()
        print(job.result(), told.get(timeout=30))


def book(database_url, job_id=None):
    """The first call leaves a dead job that has committed. The second call redrives that job."""

    def write(tx) -> None:
        tx.execute("insert into ledger values ('python')")

    @task(name="python-booking", max_attempts=1)
    def booking() -> None:
        current_job().transaction("book", lambda: psycopg.connect(database_url), write)
        if job_id is None:
            raise OSError("after the commit")

    with Worker([booking]):
        if job_id is None:
            job = booking.enqueue()
            print(job.id)
            with suppress(JobFailedError):
                job.result()
        else:
            job = Client().job(job_id)
            job.redrive()
            job.result()


if sys.argv[1] == "before":
    before()
elif sys.argv[1] == "book":
    book(*sys.argv[2:])
else:
    {"rolled-back": rolled_back, "after": after}[sys.argv[1]](Client().job(sys.argv[2]))
