"""`ctx.transaction` with each driver. An attempt fails after each first commit."""

from contextlib import asynccontextmanager, contextmanager

import pytest

from batonq import Fatal, RunFailedError, current_step, workflow
from batonq.outbox import OUTBOX_SQL

psycopg = pytest.importorskip("psycopg")
sqlalchemy = pytest.importorskip("sqlalchemy")


@pytest.fixture
def play(baton, database):
    """Runs a transaction and its compensation, and returns the run's error and the ledger."""

    def play(begin, book):
        @workflow
        async def order(ctx):
            await ctx.transaction("book", begin, book, 5, compensate=book, retry={"base": 0})
            raise Fatal("declined")

        with psycopg.connect(database, autocommit=True) as db:
            db.execute(OUTBOX_SQL)
            db.execute("create table ledger (amount int)")
            baton.worker([order])
            with pytest.raises(RunFailedError) as failure:
                order.start().result(120)
            return str(failure.value), db.execute("table ledger order by 1").fetchall()

    return play


def book(tx, amount) -> int:
    tx.exec_driver_sql(f"insert into ledger values ({amount})")
    return -amount


def test_blocking_code_commits_once_and_is_undone_once(play, database):
    url = database.replace(":", "+psycopg:", 1)
    engine = sqlalchemy.create_engine(url, poolclass=sqlalchemy.NullPool)

    @contextmanager
    def begin():
        with engine.begin() as tx:
            yield tx
        assert current_step().attempt > 1

    error, ledger = play(begin, book)

    assert "declined" in error and "compensat" not in error
    assert ledger == [(-5,), (5,)]


def test_async_code_commits_once_and_is_undone_once(play, database):
    @asynccontextmanager
    async def begin():
        async with await psycopg.AsyncConnection.connect(database) as tx:
            yield tx
        assert current_step().attempt > 1

    async def book(tx, amount):
        await tx.execute("insert into ledger values (%s)", [amount])
        return -amount

    error, ledger = play(begin, book)

    assert "declined" in error and "compensat" not in error
    assert ledger == [(-5,), (5,)]


def test_a_context_manager_that_rolls_back_fails_the_step(play, database):
    url = database.replace(":", "+psycopg:", 1)
    engine = sqlalchemy.create_engine(url, poolclass=sqlalchemy.NullPool)

    error, ledger = play(engine.connect, book)

    assert "that commits" in error
    assert ledger == []


def test_a_rollback_to_a_savepoint_fails_the_step(play, database):
    @contextmanager
    def begin():
        with psycopg.connect(database) as tx:
            tx.execute("savepoint own")
            yield tx
            tx.execute("rollback to own")

    def book(tx, amount):
        tx.execute("insert into ledger values (%s)", [amount])

    error, ledger = play(begin, book)

    assert "that commits" in error
    assert ledger == []


def test_the_commit_is_durable_where_the_default_is_not(play, database):
    def book(tx, _amount):
        tx.execute("insert into ledger select 1 where current_setting('synchronous_commit') = 'on'")

    _, ledger = play(lambda: psycopg.connect(database, options="-c synchronous_commit=off"), book)

    assert ledger == [(1,), (1,)]
