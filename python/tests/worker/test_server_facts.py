"""The SDK reads what a server means from fields, and not from the text of messages."""

from datetime import UTC, datetime
from types import SimpleNamespace

import pytest

from batonq import BatonError, Fatal, task
from batonq.app_events.subscriptions import Subscriptions
from batonq.client.explanation import AwaitedJob
from batonq.client.views import view_of
from batonq.gen import wire
from batonq.worker.registration import read_registration
from batonq.worker.waits import Waits


def check(worker_count):
    slots = {"needed": 1, "freeMax": 0, "workerCount": worker_count}
    holds = [{"kind": "slots_busy", "message": "Any text.", "slots": slots}]
    Waits(lambda _: True, lambda *_: True).check(1, view_of(AwaitedJob, {"holds": holds}))


def test_a_deadlock_needs_the_only_worker():
    check(2)
    with pytest.raises(BatonError, match="cannot start"):
        check(1)


@pytest.mark.parametrize(("code", "is_final"), [("unavailable", False), ("invalid_workflow", True)])
def test_only_an_outage_makes_a_worker_declare_again(code, is_final):
    worker = SimpleNamespace(subscriptions=Subscriptions([]), has_registered=True)
    refusal = wire.DeclarationRefusal(kind="workflow", name="w", code=code, message="Any text.")

    assert read_registration(worker, wire.Registration(refusals=[refusal])) is is_final


@task(on="booked", limits=[{"key": "${input.account}", "ordered": True}])
def book(account: str) -> None:
    raise Fatal("closed")


def test_a_handle_explains_its_relations(baton):
    baton.worker([book])
    baton.client.emit("booked", {"account": "A"}, id="first")
    dead = baton.client.job(baton.client.app_events.get("booked", "first").deliveries[0].job_id)
    with pytest.raises(BatonError):
        dead.result()

    explanation = dead.explain()

    assert (explanation.events[0].id, explanation.risks[0].subjects[0].key) == ("first", "A")
    assert book.enqueue("A").explain().holds[0].blocker.job_id == dead.id


def test_a_client_lists_what_needs_a_person(baton):
    baton.worker([book])
    dead = book.enqueue("B")
    with pytest.raises(BatonError):
        dead.result()

    [risk] = [one for one in baton.client.risks() if one.kind == "key_blocked"]

    subject = risk.subjects[0]
    assert (risk.severity, subject.task, subject.count) == ("warning", "book", 1)
    assert subject.repairs[1].command.startswith(f"baton dlq skip {dead.id} --namespace ")


def test_a_client_dismisses_the_dead_jobs_of_a_task(baton):
    baton.worker([book])
    with pytest.raises(BatonError):
        book.enqueue("C").result()

    def is_listed():
        return any(one.kind == "jobs_dead" for one in baton.client.risks())

    with pytest.raises(BatonError, match="must not be None"):
        baton.client.dismiss_risk("jobs_dead", name=None)
    baton.client.dismiss_risk("jobs_dead", name="book", before=datetime(2020, 1, 1, tzinfo=UTC))
    assert is_listed()
    baton.client.dismiss_risk("jobs_dead", name="book")
    assert not is_listed()
