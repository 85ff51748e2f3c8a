import asyncio
import os
import sys
from pathlib import Path
from threading import Event

from asgiref.sync import sync_to_async
from django.db import connection, transaction
from django.dispatch import receiver
from django.tasks import signals, task

import batonq
from batonq.django import periodic

from .models import Order


class Declined(Exception):
    pass


@task(takes_context=True)
def ship(context, order_id):
    if os.environ.get("SHOP_HANGS"):
        Path("hanging").touch()
        Event().wait()
    Order.objects.filter(pk=order_id).update(state="shipped")
    return [context.task_result.id, context.attempt]


@task
def refund(amount):
    Order.objects.count()
    raise Declined(f"cannot refund {amount}")


@task
def repeat(text):
    return text


@task
async def count(*, state):
    return await Order.objects.filter(state=state).acount()


@periodic(every="1s", kwargs={"text": "tick"})
@task
def remind(text):
    Path(text).touch()


if os.environ.get("SHOP_HANGS"):
    periodic(name="yearly", cron="0 9 1 1 *", args=["new year"])(remind)


@task
def spin():
    Path("spinning").write_text(str(os.getpid()))
    sum(range(10**15))  # No signal or exception interrupts it.


@task
def leave_atomic_open():
    transaction.atomic().__enter__()
    Order.objects.count()


@task
def is_in_atomic():
    return connection.in_atomic_block


_sessions = []


@task
async def meet():
    """Returns the connections of two jobs that run at the same time."""

    def session():
        Order.objects.count()
        return connection.connection

    _sessions.append(await sync_to_async(session)())
    while len(_sessions) < 2:
        await asyncio.sleep(0.01)
    return len(set(map(id, _sessions)))


@task
def are_sessions_closed():
    return all(one.closed for one in _sessions)


@batonq.durable
async def book(ctx) -> int:
    def create(_connection) -> int:
        order = Order.objects.create(state="booked")
        if batonq.current_step().attempt == 1:
            raise Declined
        return order.pk

    return await ctx.transaction("create", transaction.atomic, create)


@batonq.task(max_attempts=1)
def break_connection() -> bool:
    Order.objects.count()
    connection.connection.close()
    return "grpc" in sys.modules


@batonq.task(isolate=True)
def count_isolated() -> int:
    return Order.objects.count()


@batonq.durable
async def tally(ctx) -> list[int]:
    async def read() -> int:
        return await Order.objects.acount()

    digits = [await ctx.wait_for("digit") for _ in range(3)]
    return [*digits, await ctx.step("read", read), await ctx.call("more", count_isolated.prepare())]


@receiver([signals.task_started, signals.task_finished])
def note(task_result, **_):
    Path(f"{task_result.id}-{task_result.status}").touch()


@batonq.task()
def pay_out(cents: int) -> None:
    pass


@batonq.task(max_attempts=2, retry={"base": "1ms"})
def hand_over() -> list[str]:
    with transaction.atomic():
        ids = [count_isolated.enqueue().id, repeat.enqueue("once").id]
    if batonq.current_job().attempt == 1:
        Path("handed-over").write_text(" ".join(ids))
        raise ConnectionError
    return ids


@batonq.task(max_attempts=2, retry={"base": "1ms"})
def settle() -> None:
    with transaction.atomic():
        for _ in range(2):
            pay_out.enqueue(9)
    if batonq.current_job().attempt == 1:
        raise ConnectionError
