"""`current_job().transaction`. The first attempt fails after its commit."""

from datetime import date

import pytest

from batonq import BatonError, current_job, task
from batonq.outbox import OUTBOX_SQL
from batonq.testing import eager

psycopg = pytest.importorskip("psycopg")

RETRY = {"retry": {"base": "1ms"}}


@pytest.fixture
def ledger(database):
    with psycopg.connect(database, autocommit=True) as db:
        db.execute(OUTBOX_SQL)
        db.execute("create table ledger (amount int)")
        yield lambda: [amount for (amount,) in db.execute("table ledger order by 1")]


def book(tx, amount) -> date:
    tx.execute("insert into ledger values (%s)", [amount])
    return date(2030, 1, current_job().attempt)


@pytest.mark.parametrize("is_async", [False, True])
def test_each_name_commits_once_and_returns_its_first_result(baton, database, ledger, is_async):
    def finish(days):
        if current_job().attempt == 1:
            raise OSError
        return [day.day for day in days]

    def blocking():
        begin = lambda: psycopg.connect(database)  # noqa: E731
        return finish([current_job().transaction(f"book {n}", begin, book, n) for n in (1, 2)])

    async def abook(tx, amount) -> date:
        await tx.execute("insert into ledger values (%s)", [amount])
        return date(2030, 1, current_job().attempt)

    async def awaiting():
        job, begin = current_job(), lambda: psycopg.AsyncConnection.connect(database)
        return finish([await job.atransaction(f"book {n}", begin, abook, n) for n in (1, 2)])

    made = task(**RETRY)(awaiting if is_async else blocking)
    baton.worker([made])

    assert (made.enqueue().result(60), ledger()) == ([1, 1], [1, 2])


@eager()
def test_a_name_is_free_after_a_rollback_and_refused_after_a_commit(database, ledger):
    def failing(tx):
        book(tx, 1)
        raise OSError

    @task(max_attempts=1)
    def booking() -> None:
        job, begin = current_job(), lambda: psycopg.connect(database)
        with pytest.raises(OSError):
            job.transaction("book", begin, failing)
        job.transaction("book", begin, book, 2)
        with pytest.raises(BatonError, match="already run"):
            job.transaction("book", begin, book, 3)

    booking.enqueue().result()

    assert ledger() == [2]


@eager()
def test_a_result_that_would_change_is_refused_before_the_commit(database, ledger):
    def offsets(tx):
        book(tx, 1)
        return {0: 500}

    @task
    def booking() -> None:
        current_job().transaction("book", lambda: psycopg.connect(database), offsets)

    with pytest.raises(BatonError, match="a key of result"):
        booking.enqueue().result()
    assert ledger() == []
