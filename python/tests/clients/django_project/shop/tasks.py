import os
import sys
from pathlib import Path
from threading import Event

from django.db import connection
from django.dispatch import receiver
from django.tasks import task
from django.tasks.signals import task_finished, task_started

import batonq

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
    raise Declined(f"cannot refund {amount}")


@task
def repeat(text):
    return text


@task
async def count(*, state):
    return await Order.objects.filter(state=state).acount()


@batonq.task(max_attempts=1)
def break_connection() -> bool:
    Order.objects.count()
    connection.connection.close()
    return "grpc" in sys.modules


@batonq.task(isolate=True)
def count_isolated() -> int:
    return Order.objects.count()


@batonq.workflow
async def tally(ctx) -> list[int]:
    async def read() -> int:
        return await Order.objects.acount()

    digits = [await ctx.wait_for("digit") for _ in range(3)]
    return [*digits, await ctx.step("read", read), await ctx.call("more", count_isolated.prepare())]


@receiver([task_started, task_finished])
def note(task_result, **_):
    Path(f"{task_result.id}-{task_result.status}").touch()
