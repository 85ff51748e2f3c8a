import asyncio

import pytest
from pydantic import BaseModel

from batonq import BatonError, Fatal, JobFailedError, RunFailedError, current_job, durable, task
from batonq.outbox import OUTBOX_SQL, AsyncOutbox, Outbox, Relay
from batonq.testing import MemoryRun

from .peers import listed, until

BY_ID = {"key": "${payload.id}", "run_key": "${input.id}"}


class Order(BaseModel):
    id: int
    currency: str = "EUR"


class GiftOrder(Order):
    pass


def test_a_subscriber_gives_options_to_its_jobs(baton, client):
    @task(on={"event": "edited", "debounce": {"key": "${payload.id}", "delay": "1h"}})
    def index(id: int) -> None:
        pass

    baton.worker([index])
    events = client.app_events
    events.subscribe("booked", task=index, unique_key="${payload.id}", run_at="${event.id}")
    ids = ["2100-01-01T00:00:00Z", "2101-01-01T00:00:00Z"]

    for name in ("edited", "booked"):
        for id in ids:
            client.emit(name, {"id": 7}, id=id)

    assert len(listed(baton)) == 2
    assert [events.get("booked", id).deliveries[0].state for id in ids] == ["delivered", "skipped"]


def test_a_worker_serves_the_queue_of_its_subscription(baton, client):
    @task(on={"event": "left", "queue": "slow"})
    def mail(id: int) -> int:
        return id

    baton.worker([mail])
    client.emit("left", {"id": 7}, id="7")

    [delivery] = client.app_events.get("left", "7").deliveries
    assert client.job(delivery.job_id).result(timeout="30s") == 7


def test_an_event_starts_each_subscriber_once(baton, client):
    @task(on="placed")
    def whole(order: Order) -> str:
        return type(order).__name__

    @task(on=["placed", "other"])
    def named(id: int, currency: str) -> str:
        return currency

    @task(on={"event": "placed", "filter": 'payload.currency == "EUR"'})
    def lenient(id: int, **_: object) -> int:
        return id

    @task(on="placed")
    def narrow(id: int) -> int:
        return id

    baton.worker([whole, named, lenient, narrow])
    events = client.app_events

    first, again = (client.emit("placed", GiftOrder(id=7), id="a/7") for _ in range(2))

    assert (first.subscriber_count, first.quarantined_count) == (4, 1)
    assert (first.is_duplicate, again.is_duplicate, len(listed(baton))) == (False, True, 3)
    assert events.get("placed", "a/7").payload == {"id": 7, "currency": "EUR"}

    client.emit("placed", {"id": 8, "currency": "USD"}, id="8")
    assert [one.id for one in events.list(only="quarantined")] == ["8", "a/7"]
    assert events.dismiss("placed", "8").quarantined_count == 0

    repaired = events.subscribe("placed", task=narrow, input={"id": "${payload.id}"})
    deliveries = events.retry("placed", "a/7").deliveries
    results = {one.task: client.job(one.job_id).result() for one in deliveries}
    assert results == {"whole": "GiftOrder", "named": "EUR", "lenient": 7, "narrow": 7}

    events.unsubscribe(repaired.id)
    assert {one.task for one in events.subscriptions()} == {"whole", "named", "lenient"}


def test_an_event_that_nothing_took_is_replayed_on_request_and_once(baton, client):
    @task
    def late(id: int) -> None:
        pass

    baton.worker([late])
    events = client.app_events
    client.emit("earlier", {"id": 7}, id="7")
    events.subscribe("earlier", task=late)

    replays = [events.retry("earlier", "7", untaken=flag) for flag in (False, True, True)]

    assert [one.subscriber_count for one in replays] == [0, 1, 1]


def test_events_cancel_with_compensation_and_signal_before_the_wait(baton):
    client, charged, refunded = baton.client, [], []

    def charge(id: int) -> int:
        charged.append(id)
        return id

    def refund(id: int) -> None:
        refunded.append(id)

    @durable(
        on="placed",
        cancel_on={"event": "cancelled", **BY_ID},
        signal_on=[{"event": "paid", **BY_ID, "signal": "paid"}],
    )
    async def fulfil(ctx, id: int) -> str:
        await ctx.step("charge", charge, id, compensate=refund, idempotent=True)
        await ctx.wait_for("go")
        return type(await ctx.wait_for("paid", returns=Order)).__name__

    def place(id):
        [start] = client.app_events.get("placed", client.emit("placed", {"id": id}).id).deliveries
        return client.runs.handle(start.run_id)

    baton.worker([fulfil])
    kept, cancelled = place(1), place(2)
    until(lambda: 2 in charged)

    client.emit("paid", GiftOrder(id=1))
    client.emit("cancelled", {"id": 2})
    kept.signal("go")

    assert kept.result() == "GiftOrder"
    with pytest.raises(RunFailedError, match="was cancelled"):
        cancelled.result()
    assert refunded == [2]


def test_only_committed_events_are_relayed_in_order(baton, database):
    import psycopg

    @task(on="placed")
    def note(number: int, /) -> None: ...

    async def in_asyncio():
        async with await psycopg.AsyncConnection.connect(database) as tx:
            await baton.async_client.emit("placed", 3, id="3", tx=tx)
            await AsyncOutbox(tx).emit("placed", 4, id="4")

    baton.worker([note])
    with psycopg.connect(database) as tx:
        tx.execute(OUTBOX_SQL)
        first = baton.client.emit("placed", 1, tx=tx)
        Outbox(tx).emit("placed", 2, id="2")
        tx.commit()
        baton.client.emit("placed", 0, tx=tx)
        tx.rollback()
    asyncio.run(in_asyncio())
    with Relay(database), psycopg.connect(database, autocommit=True) as db:
        until(lambda: not db.execute("select 1 from baton_outbox.entry").rowcount)

    assert first.outbox_id and first.subscriber_count is None
    assert [one.id for one in baton.client.app_events.list()] == ["4", "3", "2", first.id]
    assert sorted(job["input"] for job in listed(baton)) == [1, 2, 3, 4]


@pytest.mark.parametrize(
    ("define", "options", "advice"),
    [
        (task, {"on": {"event": "a", "fliter": "true"}}, 'did you mean "filter"'),
        (task, {"cancel_on": {"event": "a", **BY_ID}}, "use @durable"),
        (task, {"on": {"event": "a", "input": {"ip": 1}}}, 'unknown argument "ip"'),
        (task, {"on": ["a", {"event": "b", "filter": "payload.id >"}]}, 'on "b".*like on='),
        (durable, {"signal_on": {"event": "a", **BY_ID}}, "signal_on.signal is required"),
        (durable, {"cancel_on": {"event": "a", **BY_ID, "filter": ">"}}, "like cancel_on="),
    ],
)
def test_a_bad_declaration_stops_the_start_and_names_its_place(baton, define, options, advice):
    async def bad(ctx, id: int) -> None: ...

    with pytest.raises(BatonError, match=rf'(?s)"bad" \(.*test_app_events.py:\d+\).*{advice}'):
        baton.worker([define(bad, **options)])


def test_eager_mode_and_the_body_of_a_function_refuse_to_emit(baton, baton_eager):
    @durable
    async def careless(ctx) -> None:
        baton.client.emit("placed", tx=None)

    with pytest.raises(BatonError, match="eager mode"):
        baton.client.emit("placed")
    with pytest.raises(BatonError, match="Each replay would repeat"):
        MemoryRun(careless.prepare()).result()


def test_a_key_keeps_its_order_through_a_retry_a_redrive_and_a_skip(baton, client):
    tried, broken = [], {2, 3}

    @task(limits=[{"key": "${input.account}", "ordered": True}], retry={"base": "10ms"})
    def book(account: str, entry: int) -> None:
        tried.append(entry)
        if entry == 1 and current_job().attempt == 1:
            raise OSError("busy")
        if entry in broken:
            raise Fatal("refused")

    baton.worker([book])
    _, second, third, last = client.enqueue_many(book.prepare("A", n) for n in (1, 2, 3, 4))

    with pytest.raises(JobFailedError):
        second.result()
    broken.remove(2)
    assert second.plan_redrive().steps == []
    second.redrive()
    with pytest.raises(JobFailedError):
        third.result()
    assert (third.skip(), third.skip()) == (True, False)
    last.result()

    assert tried == [1, 1, 2, 2, 3, 4]
