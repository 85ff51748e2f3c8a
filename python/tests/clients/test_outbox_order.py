import sqlite3
import time
from contextlib import closing
from functools import partial
from uuid import uuid4

import pytest

from batonq import durable, task
from batonq.outbox import OUTBOX_SQL, Outbox, Relay
from batonq.outbox.store import new_request_id

from .peers import until

NUMBERS = list(range(40))


@pytest.fixture
def booked(baton):
    numbers = []

    @task(name="book", limits=[{"ordered": True}])
    def book(number: int, /) -> None:
        numbers.append(number)

    baton.worker([book])
    return numbers


def test_relays_keep_the_order_of_ordered_jobs(booked, database):
    with pytest.importorskip("psycopg").connect(database) as tx:
        tx.execute(OUTBOX_SQL)
        Outbox(tx).enqueue("undeployed", None)
        for number in NUMBERS:
            Outbox(tx).enqueue("book", number)
        tx.execute("update baton_outbox.entry set due_at = now() + '2 s' where input = '3'")

    with Relay(database), Relay(database):
        until(lambda: len(booked) == len(NUMBERS))

    assert booked == NUMBERS


def test_a_refused_key_delays_no_other(baton, database):
    booked = []
    backlog = {"name": "backlog", "key": "${tags.backlog?}", "count": 1, "when_full": "refuse"}

    @task(name="book", limits=[{"key": "${input.account}", "ordered": True}, backlog])
    def book(account: str, number: int) -> None:
        booked.append(f"{account}{number}")

    baton.worker([book])
    full = ["backlog:full"]
    filler = baton.client.enqueue("book", {"account": "", "number": 0}, tags=full, queue="idle")
    with pytest.importorskip("psycopg").connect(database) as tx:
        tx.execute(OUTBOX_SQL)
        for number, account in enumerate("AABAB"):
            tags = full if number == 0 else []
            Outbox(tx).enqueue("book", {"account": account, "number": number}, tags=tags)

    with Relay(database):
        until(lambda: len(booked) == 2)
        filler.cancel()
        until(lambda: len(booked) == 5)

    assert booked == ["B2", "B4", "A0", "A1", "A3"]


def test_a_quarantined_entry_blocks_its_ordered_key(baton, database):
    booked = []

    @task(name="book", limits=[{"key": "${input.account}", "ordered": True}])
    def book(account: str, number: int) -> None:
        booked.append(f"{account}{number}")

    baton.worker([book])
    with pytest.importorskip("psycopg").connect(database, autocommit=True) as db:
        db.execute(OUTBOX_SQL)
        with db.transaction():
            for number, account in enumerate("AAB"):
                Outbox(db).enqueue("book", {"account": account, "number": number})
        first = "position = (select min(position) from baton_outbox.entry)"
        invalid = "options = jsonb_build_object('priority', 'high')"
        db.execute(f"update baton_outbox.entry set {invalid} where {first}")
        waiting = "select id from baton_outbox.entry where error_code = 'waiting'"

        with Relay(database):
            until(lambda: booked and db.execute(waiting).fetchall())
            assert booked == ["B2"]
            db.execute("delete from baton_outbox.entry where due_at is null")
            until(lambda: len(booked) == 2)

    assert booked == ["B2", "A1"]


def test_an_event_reaches_the_runs_that_were_written_before_it(baton, database):
    @durable(
        signal_on={"event": "paid", "signal": "paid", "key": "${payload}", "run_key": "${input}"}
    )
    async def order(ctx, number: int, /) -> None:
        await ctx.wait_for("paid")

    baton.worker([order])
    with pytest.importorskip("psycopg").connect(database, autocommit=True) as db:
        db.execute(OUTBOX_SQL)
        with db.transaction():
            for number in range(10):
                Outbox(db).start("order", number)
                db.execute(
                    "select baton_outbox.emit('paid', %s, null, %s)", [number, baton.namespace]
                )
                Outbox(db).start("order", number)

        with Relay(database), Relay(database):
            until(lambda: not db.execute("select 1 from baton_outbox.entry").rowcount)

    assert [one.subscriber_count for one in baton.client.app_events.list()] == [1] * 10


def test_the_relay_of_sqlite_keeps_it_too(baton, booked, tmp_path):
    sqlite = pytest.importorskip("batonq.django.sqlite")
    connect = partial(sqlite3.connect, tmp_path / "db")

    class Store(sqlite.SqliteStore):
        def _run(self, sql, *values):
            return super()._run(sql.replace("%s", "?"), *values)

    with closing(connect()) as db, db:
        db.executescript(";".join(sqlite.SCHEMA))
        db.executemany(
            """insert into baton_outbox_entry
                 (id, request_id, namespace, input, due_at, created_at, kind, name, options)
               values (?, ?, ?, ?, ?, 0, 'job', 'book', '{}')""",
            [(str(uuid4()), new_request_id(), baton.namespace, n, -n) for n in NUMBERS],
        )
        db.execute("update baton_outbox_entry set due_at = ? where input = '3'", [time.time() + 1])

    with Relay(Store(connect)):
        until(lambda: len(booked) == len(NUMBERS))

    assert booked == NUMBERS


def test_a_refused_start_gets_the_tagged_event_that_has_passed_it(baton, database):
    told = {"event": "told", "key": "${tags.key}", "run_key": "${input}", "signal": "told"}

    @durable(name="hears", signal_on=told)
    async def hears(ctx, key, /):
        heard.append([await ctx.wait_for("told"), await ctx.wait_for("told")])

    heard = []
    baton.worker([hears])
    alone = {"limit": {"key": "one", "count": 1}, "when_full": "refuse"}
    baton.client.runs.start("hears", "a", **alone)
    with pytest.importorskip("psycopg").connect(database) as tx:
        tx.execute(OUTBOX_SQL)
        Outbox(tx).emit("told", 1, tags=["key:a"])
        Outbox(tx).start("hears", "a", **alone)
        Outbox(tx).emit("told", 2, tags=["key:a"])
        tx.commit()
        with Relay(database):
            until(lambda: not tx.execute("select 1 from baton_outbox.entry").fetchall())

    baton.client.emit("told", 3, tags=["key:a"])

    until(lambda: len(heard) == 2)
    assert heard == [[1, 2], [2, 3]]
