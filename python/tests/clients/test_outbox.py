import asyncio
import random
from datetime import UTC, datetime
from decimal import Decimal

import pytest

from batonq import AsyncClient, BatonError, Client, Key, configure, default_client, durable
from batonq.client.http.driver import block
from batonq.client.jobs import define_tasks
from batonq.client.runs import define_workflow
from batonq.outbox import OUTBOX_SQL, AsyncOutbox, Outbox, Relay
from batonq.outbox.postgres import PostgresStore, connector_of

from .peers import KEYS, listed, typescript, until
from .samples import account, charge, divide, echo

psycopg = pytest.importorskip("psycopg")
sqlalchemy = pytest.importorskip("sqlalchemy")


@pytest.fixture
def db(baton, database):
    """An outbox, and a server that knows the tasks."""
    block(define_tasks(baton.client._api, [echo, divide]))
    block(define_workflow(baton.client._api, account))
    with psycopg.connect(database, autocommit=True) as connection:
        connection.execute(OUTBOX_SQL)
        yield connection


def drained(db):
    until(
        lambda: not db.execute("select 1 from baton_outbox.entry where due_at is not null").rowcount
    )


def test_only_committed_entries_of_each_driver_become_jobs(baton, db, database):
    from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
    from sqlalchemy.orm import Session

    async def write_async():
        engine = create_async_engine(database.replace(":", "+asyncpg:", 1))
        for tx in (await psycopg.AsyncConnection.connect(database), AsyncSession(engine)):
            await AsyncOutbox(tx).enqueue(echo.prepare("rolled back"))
            await tx.rollback()
            await AsyncOutbox(tx).enqueue_many([echo.prepare("%s :a \0")])
            await tx.commit()
            await tx.close()
        await engine.dispose()

    engine = sqlalchemy.create_engine(database.replace(":", "+psycopg:", 1))
    with_dictionaries = psycopg.connect(database, row_factory=psycopg.rows.dict_row)
    for tx in (with_dictionaries, Session(engine), engine.connect()):
        Outbox(tx).enqueue(echo.prepare("rolled back"))
        tx.rollback()
        Outbox(tx).enqueue("echo", "%s :a \0")
        tx.commit()
        tx.close()
    asyncio.run(write_async())
    with Relay(engine.raw_connection):
        drained(db)
    engine.dispose()

    assert [job["input"] for job in listed(baton)] == ["%s :a \0"] * 5


def test_handles_give_results_where_baton_shares_the_database(database):
    call = charge.prepare(Decimal(1))

    async def in_asyncio():
        async with await psycopg.AsyncConnection.connect(database) as tx:
            [job] = await AsyncClient(url=url).enqueue_many([call], tx=tx)
        return await job.result()

    with typescript("server", database) as url, psycopg.connect(database) as tx:
        client = Client(url=url)
        tx.execute(OUTBOX_SQL)
        job = client.enqueue(charge, call.input, tx=tx)
        entry = Outbox(tx, client).enqueue(call)
        early = client.runs.start("undefined", tx=tx)
        tx.commit()
        undone = client.enqueue(charge, call.input, tx=tx)
        tx.rollback()

        assert job.result().amount == asyncio.run(in_asyncio()).amount == Decimal("1.5")
        assert client.job(entry, charge).result().amount == Decimal("1.5")
        assert job.get().id == job.id
        with pytest.raises(BatonError, match="rolled back"):
            undone.result()
        with pytest.raises(BatonError, match="has not ended within"):
            early.result("300ms")


def test_ids_of_entries_are_plain_strings(db):
    with db.transaction():
        outbox = Outbox(db)
        ids = [outbox.enqueue(echo), outbox.start("w"), *outbox.enqueue_many([echo.prepare(1)])]

    assert set(map(type, ids)) == {str}


def test_a_client_submits_nothing_if_tx_is_no_transaction(baton, db):
    for tx in (None, db):
        with pytest.raises(BatonError, match="the outbox needs"):
            default_client().enqueue(echo, tx=tx)
    with db.transaction(), pytest.raises(BatonError, match="pass it to Client"):
        asyncio.run(AsyncClient().runs.start("w", tx=db))

    assert db.execute("select count(*) from baton_outbox.entry").fetchone() == (0,)


def test_a_durable_function_submits_with_tx_only_in_a_step(baton, db):
    def submit():
        with db.transaction():
            baton.client.enqueue("later", tx=db)

    @durable
    async def submits(ctx):
        await ctx.step("submit", submit)
        try:
            submit()
        finally:
            tried.append(True)

    tried = []
    baton.worker([submits])
    submits.start()
    until(lambda: tried)

    assert db.execute("select count(*) from baton_outbox.entry").fetchone() == (1,)


def test_what_is_no_transaction_is_refused(db, database):
    engine = sqlalchemy.create_engine(database.replace(":", "+psycopg:", 1))

    for tx in (db, engine, None):
        with pytest.raises(BatonError, match="the outbox needs"):
            Outbox(tx).enqueue(echo)
    with pytest.raises(BatonError, match="use Outbox"):
        AsyncOutbox(db)

    assert db.execute("select 1 from baton_outbox.entry").rowcount == 0


def test_relays_that_crash_and_overlap_deliver_once_and_in_order(baton, db, database, monkeypatch):
    class Crashing(PostgresStore):
        def claim(self, namespace):
            self._run(
                """update baton_outbox.entry set due_at = now()
                    where id in (select id from baton_outbox.entry for update skip locked)
                   returning 1"""
            )
            return super().claim(namespace)

        def delete(self, ids):
            if seeded.random() < 0.5:
                self._run("select pg_terminate_backend(pg_backend_pid())")
            super().delete(ids)

    monkeypatch.setattr("batonq.outbox.relay._OUTAGE_PAUSE_SECONDS", 0)
    seeded, run = random.Random(1), account.start(0)
    with db.transaction():
        Outbox(db).enqueue_many(echo.prepare(number) for number in range(120))
        Outbox(db).start(account.prepare(7))
        for digit in (1, 2, 3, 4, None):
            Outbox(db).signal(run.id, "deposit", digit)

    with Relay(Crashing(connector_of(database))), Relay(Crashing(connector_of(database))):
        drained(db)

    assert sorted(job["input"] for job in listed(baton) if job["task"] == "echo") == [*range(120)]
    assert len(listed(baton, "runs")) == 2
    baton.worker([account])
    assert run.result() == 1234


def test_bad_entries_are_quarantined_and_block_nothing(baton, db, database):
    bad = [
        '{"delay": 5}',
        '{"priorty": 1}',
        '{"task": "divide"}',
        '{"tags": 1}',
        '{"retry": 1}',
        '{"runAt": "2099-01-01"}',
        '{"priority": 1e30}',
        '{"inputContentType": "a/b"}',
    ]
    good = ['{"delay": "5m"}', '{"runAt": "2099-01-01 01:00+01", "requires": {"a": "b"}}']
    entries = [*(("echo", options) for options in bad + good), ("divide", "{}")]
    for entry in entries:
        db.execute("select baton_outbox.enqueue('job', %s, 1, %s, %s)", [*entry, baton.namespace])

    with Relay(database):
        drained(db)

    codes = db.execute("select error_code from baton_outbox.entry order by position").fetchall()
    assert codes == [("invalid_argument",)] * len(bad) + [("invalid_input",)]
    assert [job["state"] for job in listed(baton)] == ["scheduled"] * 2
    assert max(job["runAt"] for job in listed(baton)) == "2099-01-01T00:00:00.000Z"


def write_as_typescript_does(db):
    options = {"priority": 7, "run_at": datetime(2099, 1, 1, 0, 0, 0, 250_000, UTC)}
    with db.transaction():
        Outbox(db).enqueue("echo", {"order": 7}, **options, retry={"base": "2s"}, tags=["a"])
        Outbox(db).enqueue("echo", b"\0\xff", **options, input_content_type="a/b", slots=2)
        Outbox(db).send(Key("account", "A1", start=True, input={"balance": 1}), "deposit", 5)


@pytest.mark.parametrize("keys", ["", KEYS], ids=["plain", "encrypted"])
@pytest.mark.parametrize("relay", [Relay, lambda url: typescript("relay", url)], ids=["py", "ts"])
def test_either_relay_delivers_entries_of_both_languages(
    baton, db, database, monkeypatch, keys, relay
):
    monkeypatch.setenv("BATON_CODEC_KEYS", keys)
    configure()
    baton.client = default_client()
    baton.worker([account])
    with typescript("producer", database):
        write_as_typescript_does(db)
    with db.transaction():
        Outbox(db).enqueue("echo", "x" * 1_500_000)
    monkeypatch.delenv("BATON_CODEC_KEYS")  # A relay needs no keys.

    with relay(database):
        drained(db)

    assert db.execute("select error from baton_outbox.entry").fetchall() == []
    jobs = [job for job in listed(baton) if job["task"] == "echo"]
    assert [len(job["input"]) for job in jobs if job["priority"] == 0] == [1_500_000]
    at = "2099-01-01T00:00:00.250Z"
    assert (
        sorted((job["tags"], job["runAt"], job["input"]) for job in jobs if job["priority"] == 7)
        == [([], at, "AP8=")] * 2 + [(["a"], at, {"order": 7})] * 2
    )
    assert baton.client.runs.ask(Key("account", "A1"), "deposit", 0) == 1550


@pytest.mark.parametrize(("option", "count"), [("unknown", 1), ("fillSecrets", 0)])
def test_a_relay_warns_only_about_an_outdated_outbox(baton, db, database, caplog, option, count):
    db.execute(OUTBOX_SQL.replace("fillSecrets", option))
    db.execute("select baton_outbox.enqueue('job', 'echo', 1, '{}', %s)", [baton.namespace])

    with Relay(database):
        drained(db)

    assert caplog.text.count("baton outbox install") == count
