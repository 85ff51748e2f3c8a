"""What a retried handler or step sends, or writes to an outbox."""

import asyncio
import contextvars
import time

import pytest

from batonq import BatchItem, BatonError, Key, current_job, current_step, durable, task
from batonq.outbox import OUTBOX_SQL, Outbox, Relay

from .peers import listed, until

psycopg = pytest.importorskip("psycopg")
TWICE = {"max_attempts": 2, "retry": {"base": "1ms"}}


@durable
async def collect(ctx) -> list[str]:
    items = []
    while (item := (await ctx.receive("item")).payload) != "end":
        items.append(item)
    return sorted(items)


@task(on="paid")
def notify(cents: int) -> None:
    pass


def test_a_retried_handler_sends_once_for_each_call(baton):
    @task(**TWICE)
    def settle() -> None:
        for _ in range(2):
            run.signal("item", "signal")
            baton.client.runs.send(Key(collect, "one", start=True), "item", "message")
            baton.client.emit("paid", {"cents": 1})
        if current_job().attempt == 1:
            raise ConnectionError

    baton.worker([collect, notify, settle])
    run = collect.using(unique_key="one").start()

    settle.enqueue().result(60)
    run.signal("item", "end")

    assert run.result(60) == ["message", "message", "signal", "signal"]
    assert len(list(baton.client.app_events.list(name="paid"))) == 2


def test_a_send_that_equals_one_before_the_loaded_checkpoint_is_refused(baton):
    @task(**TWICE)
    def settle() -> None:
        calls = [
            lambda: run.signal("item", "signal"),
            lambda: run.send("item", "message"),
            lambda: baton.client.emit("paid", {"cents": 1}),
        ]
        if current_job().load_checkpoint() is None:
            for call in calls:
                call()
            current_job().save_checkpoint(1)
            raise ConnectionError
        for call in calls:
            with pytest.raises(BatonError, match="has the position"):
                call()

    baton.worker([collect, settle])
    run = collect.start()

    settle.enqueue().result(60)


def test_a_retried_handler_writes_to_the_outbox_once_for_each_call(baton, database):
    def connect():
        return psycopg.connect(database)

    @task(**TWICE)
    def settle() -> None:
        with connect() as tx:
            for _ in range(2):
                baton.client.enqueue(notify, {"cents": 1}, tx=tx)
                Outbox(tx).signal(run.id, "item", "signal")
                Outbox(tx).send(run.id, "item", "message")
                Outbox(tx).emit("other")
        for page in "ab":
            current_job().transaction(page, connect, lambda tx: Outbox(tx).enqueue(page_job))
            if current_job().attempt == 1:
                raise ConnectionError

    page_job = notify.prepare(2)
    baton.worker([collect, notify, settle])
    run = collect.start()
    with psycopg.connect(database, autocommit=True) as db:
        db.execute(OUTBOX_SQL)
        settle.enqueue().result(60)
        with Relay(connect):
            until(lambda: not db.execute("select from baton_outbox.entry").rowcount)
    run.signal("item", "end")

    assert run.result(60) == ["message", "message", "signal", "signal"]
    assert len(list(baton.client.app_events.list(name="other"))) == 2
    assert [job["task"] for job in listed(baton)].count(notify.name) == 4


def test_a_page_that_commits_before_its_checkpoint_writes_to_the_outbox_once(baton, database):
    @task(**TWICE)
    def scan() -> None:
        job = current_job()
        for page in range(job.load_checkpoint() or 0, 3):
            with psycopg.connect(database) as tx:
                Outbox(tx).emit("page")
            if page == 1 and job.attempt == 1:
                raise ConnectionError
            job.save_checkpoint(page + 1)

    baton.worker([scan])
    with psycopg.connect(database, autocommit=True) as db:
        db.execute(OUTBOX_SQL)
        scan.enqueue().result(60)
        with Relay(lambda: psycopg.connect(database)):
            until(lambda: not db.execute("select from baton_outbox.entry").rowcount)

    assert len(list(baton.client.app_events.list(name="page"))) == 3


def test_a_batch_handler_must_give_its_calls_a_key(baton):
    @task(batch={"size": 2})
    def settle(items: list[BatchItem[int, int]]) -> None:
        for item in items:
            with pytest.raises(BatonError, match="A batch handler must give"):
                notify.enqueue(item.input)
            notify.using(idempotency_key=item.job.idempotency_key).enqueue(item.input)
            item.succeed(1)

    baton.worker([notify, settle])

    settle.enqueue(5).result(60)

    assert [job["task"] for job in listed(baton)].count(notify.name) == 1


def test_each_step_has_keys_of_its_own(baton):
    ids = []

    def pay() -> None:
        ids.append(notify.enqueue(1).id)
        if current_step().attempt == 1:
            raise ConnectionError

    @durable
    async def pay_twice(ctx) -> None:
        for name in "ab":
            await ctx.step(name, pay, **TWICE)

    baton.worker([notify, pay_twice])

    pay_twice.start().result(60)

    assert (len(ids), len(set(ids))) == (4, 2)


def test_a_branch_that_runs_on_after_another_has_failed_the_handler_gets_its_key(baton):
    retried, branches = asyncio.Event(), []

    async def branch() -> str:
        await retried.wait()
        return (await asyncio.to_thread(notify.enqueue, 1)).id

    async def check() -> None:
        if current_job().attempt == 1:
            raise ConnectionError
        retried.set()

    @task(**TWICE)
    async def settle() -> list[str]:
        branches.append(asyncio.create_task(branch()))
        await asyncio.gather(branches[-1], check())
        return await asyncio.gather(*branches)

    baton.worker([notify, settle])
    first, second = settle.enqueue().result(60)

    assert first == second


def test_code_that_a_handler_has_left_behind_a_minute_ago_gets_no_key(baton, monkeypatch):
    left = []

    @task(**TWICE)
    def settle() -> None:
        left.append(contextvars.copy_context())
        if current_job().attempt == 1:
            raise ConnectionError

    baton.worker([notify, settle])
    settle.enqueue().result(60)
    monkeypatch.setattr("batonq.client.follow_ups.monotonic", lambda: time.monotonic() + 60)

    assert len({context.run(notify.enqueue, 1).id for context in left}) == 2
