import sqlite3
from contextlib import closing
from functools import partial
from uuid import uuid4

import pytest

from batonq import task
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
        tx.execute("update baton_outbox.entry set due_at = 'tomorrow' where input = '3'")

    with Relay(database), Relay(database):
        until(lambda: len(booked) == len(NUMBERS))

    assert booked == NUMBERS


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

    with Relay(Store(connect)):
        until(lambda: len(booked) == len(NUMBERS))

    assert booked == NUMBERS
