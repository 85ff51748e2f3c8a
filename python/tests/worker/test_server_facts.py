"""The SDK reads what a server means from fields, and from text only if it is a released one."""

from types import SimpleNamespace

import pytest

from batonq import BatonError, Fatal, task
from batonq.app_events.subscriptions import Subscriptions
from batonq.client.explanation import AwaitedJob
from batonq.client.views import view_of
from batonq.gen import wire
from batonq.worker.registration import read_registration
from batonq.worker.waits import Waits

RELEASED = "The only slot of the worker for this task is busy."


def check(message, worker_count):
    slots = worker_count and {"needed": 1, "freeMax": 0, "workerCount": worker_count}
    holds = [{"kind": "slots_busy", "message": message, "slots": slots}]
    Waits(lambda _: True, lambda *_: True).check(1, view_of(AwaitedJob, {"holds": holds}))


def test_a_deadlock_needs_the_only_worker():
    check(RELEASED, 2)
    for told in (("Reworded.", 1), (RELEASED, None)):
        with pytest.raises(BatonError, match="cannot start"):
            check(*told)


@pytest.mark.parametrize(("message", "is_upgrading"), [("other", True), ("older release", False)])
def test_an_upgrade_is_no_outage(message, is_upgrading):
    none = Subscriptions([], "", "")
    code = SimpleNamespace(workflows={"w": {"cancelOn": []}}, subscriptions=none)
    refusal = wire.DeclarationRefusal(
        kind="workflow", name="w", code="unavailable", message=message, is_upgrading=is_upgrading
    )

    assert read_registration(code, wire.Registration(refusals=[refusal])) is is_upgrading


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
