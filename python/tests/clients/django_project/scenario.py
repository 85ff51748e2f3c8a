"""Run by test_django.py, in a process of its own: Django can be set up only once."""

import asyncio
import os
import subprocess
import sys
from contextlib import contextmanager
from datetime import timedelta
from pathlib import Path

import pytest
from clients.peers import until
from django.core.management import call_command
from django.db import transaction
from django.tasks.exceptions import TaskResultDoesNotExist
from django.test import Client
from django.utils import timezone
from shop.models import Order
from shop.tasks import Declined, break_connection, count, refund, repeat, ship, tally

from batonq import default_client
from batonq.django import DjangoOutbox


@contextmanager
def worker(*flags, **environment):
    command = [sys.executable, "-m", "django", "baton_worker", "--slots=1", *flags]
    with subprocess.Popen(command, env={**os.environ, **environment}) as process:
        try:
            yield process
        finally:
            process.kill()


def finished(result):
    until(lambda: result.refresh() or result.is_finished)
    return result


def main():
    call_command("migrate", run_syncdb=True, verbosity=0)
    rolled_back = Client().post("/order", {"declined": "yes"}).text
    result = ship.get_result(Client().post("/order").text)
    assert (result.status, result.args) == ("READY", [Order.objects.get().pk])

    with worker("--lease=3s", SHOP_HANGS="yes"):
        until(Path("hanging").exists)
    with worker("--lease=1m") as process:
        assert finished(result).return_value == [result.id, result.attempts]
        assert result.attempts >= 2
        assert Order.objects.get().state == "shipped"
        assert Path(f"{result.id}-SUCCESSFUL").exists()
        for unknown in (rolled_back, "nothing"):
            with pytest.raises(TaskResultDoesNotExist):
                ship.get_result(unknown)
        a_failure_shows_its_line()
        options_and_async_tasks_work()
        arguments_are_text()
        native_tasks_work()
        process.terminate()
        assert process.wait() == 0


def a_failure_shows_its_line():
    result = finished(refund.enqueue(5))

    assert result.status == "FAILED"
    assert [error.exception_class for error in result.errors] == [Declined] * 2
    assert Path(f"{result.id}-FAILED").exists()
    stack = default_client().job(result.id).get().error.stack
    assert 'shop/tasks.py", line' in stack and "raise Declined(" in stack


def options_and_async_tasks_work():
    urgent = count.using(priority=9, queue_name="mail")
    later = urgent.using(run_after=timezone.now() + timedelta(days=1)).enqueue(state="new")
    with transaction.atomic():
        refused = count.enqueue(state={"__proto__": 1})

    job = default_client().job(later.id).get()
    assert (job.state, job.priority, job.queue) == ("scheduled", 9, "mail")
    assert finished(asyncio.run(urgent.aenqueue(state="shipped"))).return_value == 1
    assert "proto" in finished(refused).errors[0].traceback


def arguments_are_text():
    text = "I wrote ${secret.token} and $${secret.token}"
    with transaction.atomic():
        written = repeat.enqueue(text)
        assert repeat.get_result(written.id).args == [text]

    for result in (written, repeat.enqueue(text)):
        assert finished(result).return_value == text
        assert repeat.get_result(result.id).args == [text]


def native_tasks_work():
    with transaction.atomic(), pytest.warns(RuntimeWarning, match="DjangoOutbox"):
        run = tally.start()
    with transaction.atomic():
        for digit in (7, 8, 9):
            DjangoOutbox().signal(run.id, "digit", digit)

    assert run.result() == [7, 8, 9, 1, 1]
    assert [break_connection.enqueue().result() for _ in range(3)] == [False] * 3
