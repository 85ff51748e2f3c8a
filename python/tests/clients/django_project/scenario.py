"""Run by test_django.py, in a process of its own: Django can be set up only once."""

import asyncio
import os
import subprocess
import sys
from contextlib import contextmanager
from datetime import timedelta
from pathlib import Path

import pytest
from clients.peers import noted, until
from django.core.management import call_command
from django.db import connection, transaction
from django.tasks import exceptions
from django.test import Client, override_settings
from django.utils import timezone
from opentelemetry import trace
from shop import elsewhere, made, reports, tasks
from shop.models import Order
from shop.tasks import Declined, break_connection, count, refund, repeat, ship, tally

from batonq import BatonError, Key, default_async_client, default_client
from batonq.client.http.driver import block
from batonq.django import DjangoOutbox


@contextmanager
def worker(*flags, **environment):
    command = [sys.executable, "-m", "django", "baton_worker", "--source=shop", *flags]
    with subprocess.Popen(command, env={**os.environ, **environment}) as process:
        try:
            yield process
        finally:
            process.kill()


def finished(result):
    until(lambda: result.refresh() or result.is_finished)
    return result


def schedule_names():
    return [one["name"] for one in block(default_client()._api.get("/schedules"))["items"]]


def main():
    call_command("migrate", run_syncdb=True, verbosity=0)
    rolled_back = Client().post("/order", {"declined": "yes"}).text
    result = ship.get_result(Client().post("/order").text)
    assert (result.status, result.args) == ("READY", [Order.objects.get().pk])
    with transaction.atomic():
        waiting = tasks.count_isolated.enqueue()
    with pytest.raises(BatonError, match="still in the outbox"):
        waiting.result(0.1)

    with worker("--lease=3s", "--source-version=1", SHOP_HANGS="yes"):
        until(Path("hanging").exists)
        until(Path("tick").exists)
        assert default_client().schedules.get("yearly").rule["timeZone"] == "Asia/Tokyo"
    with worker("--slots=2", "--source-version=2", "--prune-schedules") as process:
        assert finished(result).return_value == [result.id, result.attempts]
        assert result.attempts >= 2
        assert Order.objects.get().state == "shipped"
        assert Path(f"{result.id}-SUCCESSFUL").exists()
        for unknown in (rolled_back, "nothing"):
            with pytest.raises(exceptions.TaskResultDoesNotExist):
                ship.get_result(unknown)
        until(lambda: schedule_names() == ["shop.tasks.remind"])
        a_failure_shows_its_line_in_sentry_and_in_the_trace_of_its_request()
        options_and_async_tasks_work()
        arguments_are_text()
        native_tasks_work()
        native_tasks_can_be_transactional()
        a_key_holds_in_and_outside_of_transactions()
        a_retried_handler_submits_once_in_atomic()
        the_handles_of_a_retried_handler_find_the_first_jobs()
        if connection.vendor == "postgresql":
            tasks_are_found_by_their_path()
            a_time_limit_kills_the_process()
            each_job_has_its_connection()
            a_step_commits_with_its_result()
        process.terminate()
        assert process.wait() == 0


def queues():
    def is_unserved():
        holds = default_client().job(result.id).get().holds
        return any(hold.kind == "queue_not_served" for hold in holds)

    call_command("migrate", run_syncdb=True, verbosity=0)
    result = reports.report.enqueue()
    with worker("--no-relay", "--queues=default"):
        until(is_unserved)
    with worker("--no-relay"):
        assert finished(result).return_value == "report"


def messages():
    def send_all(digit):
        run.signal("digit", digit)
        assert run.send("digit", digit + 1) == (run.id, False)
        return client.runs.send(Key(tally, "one"), "digit", digit + 2)

    call_command("migrate", run_syncdb=True, verbosity=0)
    client = default_client()
    with worker():
        run = tally.using(unique_key="one").start()
        with transaction.atomic():
            send_all(1)
            client.emit("lost")
            transaction.set_rollback(True)
        with transaction.atomic():
            sent = send_all(4)

        assert sorted(run.result(60)[:3]) == [4, 5, 6]
        assert block(client._api.get("/app-events?name=lost"))["items"] == []
        with pytest.raises(BatonError, match="is a message"):
            client.runs.handle(sent.run_id).get()


def a_failure_shows_its_line_in_sentry_and_in_the_trace_of_its_request():
    with trace.get_tracer("shop").start_as_current_span("request"):
        result = finished(refund.get_result(Client().post("/complain").text))

    assert result.status == "FAILED"
    assert [error.exception_class for error in result.errors] == [Declined] * 2
    assert Path(f"{result.id}-FAILED").exists()
    job = default_client().job(result.id).get()
    assert 'shop/tasks.py", line' in job.error.stack and "raise Declined(" in job.error.stack
    [request] = noted("spans", name="request")
    failed = {"name": "run shop.tasks.refund", "status": "ERROR", "parent": request["id"]}
    until(lambda: len(noted("spans", **failed)) == 2)
    [event] = noted("events")
    assert (event["job"], event["exception"]["values"][-1]["type"]) == (job.id, "Declined")
    assert event["contexts"]["trace"]["trace_id"] == request["trace"]
    assert event["transaction"] == "shop.tasks.refund"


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
    with override_settings(BATON={"transactional": False}), transaction.atomic():
        run = tally.start()
    with transaction.atomic():
        for digit in (7, 8, 9):
            DjangoOutbox().signal(run.id, "digit", digit)

    assert run.result() == [7, 8, 9, 1, 1]
    assert [break_connection.enqueue().result() for _ in range(3)] == [False] * 3


def native_tasks_can_be_transactional():
    with override_settings(BATON={}), transaction.atomic():
        lost = tasks.count_isolated.enqueue()
        transaction.set_rollback(True)
    with transaction.atomic():
        job, run = tasks.count_isolated.enqueue(), tally.start()
        [other] = default_client().enqueue_many([tasks.count_isolated.prepare()])

    assert asyncio.run(default_async_client().job(job.id).result()) == other.result() == 1
    asyncio.run(default_async_client().runs.handle(run.id).signal("digit", 1))
    default_client().runs.send(run.id, "digit", 2)
    with transaction.atomic():
        DjangoOutbox().signal(run.id, "digit", 3)
    assert run.result(60) == [1, 2, 3, 1, 1]
    with pytest.raises(BatonError, match="rolled back"):
        lost.get()


def a_retried_handler_submits_once_in_atomic():
    tasks.settle.enqueue().result(60)
    with transaction.atomic():
        last = tasks.pay_out.enqueue(1)
    last.result(60)
    jobs = block(default_client()._api.get(f"/jobs?task={tasks.pay_out.name}"))["items"]
    assert len(jobs) == 3


def the_handles_of_a_retried_handler_find_the_first_jobs():
    native, of_django = tasks.hand_over.enqueue().result(60)

    assert Path("handed-over").read_text().split() == [native, of_django]
    assert default_client().job(native).result(60) == Order.objects.count()
    assert finished(repeat.get_result(of_django)).return_value == "once"


def a_key_holds_in_and_outside_of_transactions():
    once = tasks.count_isolated.using(idempotency_key="once")
    with transaction.atomic():
        jobs = [once.enqueue(), once.enqueue()]

    for job in jobs:
        with pytest.raises(BatonError, match="has an idempotency key"):
            job.get()
    assert once.enqueue().is_duplicate


def tasks_are_found_by_their_path():
    with transaction.atomic():
        written = elsewhere.written.enqueue()
    results = [written, elsewhere.direct.enqueue(), elsewhere.apart.enqueue()]

    assert [finished(one).return_value for one in results] == ["written", "direct", True]
    assert finished(made.made.enqueue()).return_value == "made"


def a_time_limit_kills_the_process():
    def spun():
        """On a busy machine, the time can be over before the task has begun."""
        result = finished(tasks.spin.enqueue())
        return Path("spinning").exists() and Path("spinning").read_text() and result

    result = until(spun)

    assert result.status == "FAILED" and "timeout" in result.errors[0].traceback
    until(lambda: noted("events", job=result.id))
    with pytest.raises(ProcessLookupError):
        os.kill(int(Path("spinning").read_text()), 0)


def each_job_has_its_connection():
    results = [tasks.meet.enqueue() for _ in range(2)]

    assert [finished(one).return_value for one in results] == [2, 2]
    assert finished(tasks.are_sessions_closed.enqueue()).return_value
    finished(tasks.leave_atomic_open.enqueue())
    # Threads take turns.
    assert not any(finished(tasks.is_in_atomic.enqueue()).return_value for _ in range(10))


def a_step_commits_with_its_result():
    assert tasks.book.start().result() == Order.objects.get(state="booked").pk
