"""`ctx.transaction` with each driver. An attempt fails after each first commit."""

from collections import Counter
from contextlib import asynccontextmanager, contextmanager, suppress

import pytest

from batonq import Fatal, RunFailedError, current_step, durable
from batonq.outbox import OUTBOX_SQL

psycopg = pytest.importorskip("psycopg")
sqlalchemy = pytest.importorskip("sqlalchemy")


@pytest.fixture
def play(baton, database):
    """Runs a transaction and its compensation, and returns the run's error and the ledger."""

    def play(begin, book, **options):
        @durable
        async def order(ctx):
            await ctx.transaction(
                "book", begin, book, 5, compensate=book, retry={"base": 0}, **options
            )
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

    attempts = set()

    error, ledger = play(lambda: attempts.add(current_step().attempt) or engine.connect(), book)

    assert "ctx.transaction needs a context manager that commits" in error
    assert (ledger, attempts) == ([], {1})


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


@pytest.mark.parametrize("is_async", [False, True])
def test_a_lost_connection_in_the_check_does_not_fail_a_step_that_has_committed(
    play, database, is_async
):
    begun = Counter()

    def begin():
        key = current_step().idempotency_key
        begun[key] += 1
        if begun[key] in (2, 3):
            raise psycopg.OperationalError("the database is restarting")
        return (psycopg.AsyncConnection if is_async else psycopg).connect(database)

    def book(tx, amount):
        tx.execute("insert into ledger values (%s)", [amount])
        return -amount

    async def book_async(tx, amount):
        await tx.execute("insert into ledger values (%s)", [amount])
        return -amount

    error, ledger = play(begin, book_async if is_async else book, max_attempts=1)

    assert "declined" in error and "compensat" not in error
    assert ledger == [(-5,), (5,)]


def test_a_commit_that_fails_silently_is_retried(play, database):
    keys = set()

    @contextmanager
    def begin():
        with psycopg.connect(database) as tx:
            yield tx
            if current_step().idempotency_key not in keys:
                keys.add(current_step().idempotency_key)
                # PostgreSQL answers the commit of an aborted transaction with a rollback.
                with suppress(psycopg.DataError):
                    tx.execute("select 1 / 0")

    def book(tx, amount):
        tx.execute("insert into ledger values (%s)", [amount])
        return -amount

    error, ledger = play(begin, book)

    assert "declined" in error and "compensat" not in error
    assert ledger == [(-5,), (5,)]


def test_code_that_commits_by_itself_does_not_pass_for_undone(play, database):
    def book(tx, amount):
        tx.execute("insert into ledger values (%s)", [amount])
        tx.commit()

    error, ledger = play(lambda: psycopg.connect(database), book)

    assert "compensation_failed" in error
    assert ledger == [(5,)]
