"""A key holds between typed and untyped callers."""

from pydantic import BaseModel

from batonq import durable, task


class Payment(BaseModel):
    cents: int
    currency: str = "EUR"


PLAIN = {"cents": 5, "currency": "EUR"}


@task
def charge(payment: Payment) -> Payment:
    return payment


@durable
async def order(ctx, payment: Payment) -> None: ...


def test_marks_make_no_other_request(baton):
    first = charge.using(idempotency_key="7").enqueue(Payment(cents=5))
    run = order.using(idempotency_key="7").start(Payment(cents=5))
    run.signal("paid", Payment(cents=5), id="7")

    assert baton.client.enqueue("charge", PLAIN, idempotency_key="7").id == first.id
    assert baton.client.runs.start("order", PLAIN, idempotency_key="7").id == run.id
    run.signal("paid", PLAIN, id="7")
