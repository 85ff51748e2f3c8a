import pickle
import traceback
from datetime import date
from decimal import Decimal

import pytest

from batonq import BatonError, JobFailedError, Key, RunFailedError, StreamEnd, StreamReset

from .peers import listed, until
from .samples import Receipt, account, charge, dictate, divide, echo, payout


def test_a_job_from_before_its_worker_gives_a_typed_result(baton, client):
    job = client.enqueue(charge, {"amount": "0.10"}, tags=["a"], idempotency_key="k")
    again = client.enqueue(charge, {"amount": "0.10"}, tags=["a"], idempotency_key="k")
    baton.worker([charge])

    assert list(job.watch())[-1].state == "succeeded"
    assert job.result(timeout=0) == Receipt(amount=Decimal("0.10"), day=date(2027, 1, 2))
    assert client.job(job.id).result() == {"amount": "0.10", "day": "2027-01-02"}
    assert (again.id, again.is_duplicate) == (job.id, True)
    seen = job.get()
    assert (seen.queue, seen.tags, seen.attempts[-1].outcome) == ("payments", ["a"], "succeeded")
    assert until(lambda: list(job.logs()))[0].message == "charging"


def test_a_failed_job_shows_the_traceback_of_its_worker(baton, client):
    baton.worker([divide], lease="1m")

    with pytest.raises(JobFailedError, match="ZeroDivisionError") as raised:
        client.enqueue(divide, {"by": 0}).result()

    assert "return 1 / by" in "".join(traceback.format_exception(raised.value))
    assert pickle.loads(pickle.dumps(raised.value)).job == raised.value.job


def test_a_timeout_leaves_the_work_and_a_cancel_ends_it(client):
    for handle in (client.enqueue(echo), client.runs.start(payout)):
        with pytest.raises(BatonError, match="has not ended within 50 ms"):
            handle.result(timeout=0.05)
        handle.cancel("not needed", **({"force": True} if hasattr(handle, "signal") else {}))
        with pytest.raises((JobFailedError, RunFailedError), match="was cancelled"):
            handle.result()


def test_a_bulk_is_accepted_in_order_or_not_at_all(baton, client):
    jobs = client.enqueue_many([echo.prepare(2**70), divide.prepare(2), echo.prepare("\ud800\0")])
    with pytest.raises(BatonError) as raised:
        client.enqueue_many([echo.prepare(1), echo.using(queue="*").prepare(2)])

    assert [job.get().input for job in jobs] == [2**70, {"by": 2}, "\ud800\0"]
    assert raised.value.details["items"][0]["index"] == 1
    assert len(listed(baton)) == 3


@pytest.mark.parametrize(
    ("code", "call"),
    [
        ("invalid_input", lambda client: client.enqueue(divide, {"by": "a"})),
        ("invalid_input", lambda client: client.enqueue("divide", {"by": "a"})),
        ("invalid_argument", lambda client: client.enqueue(echo, float("nan"))),
        ("invalid_argument", lambda client: client.enqueue(echo, b"bytes")),
        ("invalid_argument", lambda client: client.enqueue(echo, tx=object())),
        ("invalid_argument", lambda client: client.enqueue(print)),
        ("invalid_argument", lambda client: client.enqueue_many([echo])),
        ("invalid_argument", lambda client: client.runs.start(echo)),
        ("invalid_argument", lambda client: client.job("..")),
        ("invalid_argument", lambda client: client.job("count").get()),
        ("task_not_found", lambda client: client.enqueue("nothing")),
        ("workflow_not_found", lambda client: client.runs.start("nothing")),
    ],
)
def test_bad_input_is_refused(baton, code, call):
    divide.enqueue(1)

    with pytest.raises(BatonError) as raised:
        call(baton.client)

    assert raised.value.code == code
    assert len(listed(baton)) == 1


def test_a_stream_has_resets_and_resumes_after_a_cut(baton, connect, proxy):
    baton.worker([dictate], lease="1m")
    job = connect(url=proxy.url).enqueue(dictate)
    proxy.once("truncate", b"lines 2")

    events = list(job.stream("words"))

    assert proxy.faults
    assert [event.position for event in events[:-1]] == [1, 2, 3, 4, 5]
    assert events[2] == StreamReset(3, job.id, 1)
    assert (events[4].value, events[5]) == ("two\n\nlines 2", StreamEnd("succeeded"))
    assert list(job.stream("words", after=3, follow=False))[:2] == events[3:5]


def test_messages_start_a_run_and_get_replies(baton, client):
    to = Key(account, "A1", start=True, input={"balance": 1})
    sent = client.runs.send(to, "deposit", 2)
    run = client.runs.handle(sent.run_id)
    with pytest.raises(BatonError, match="has not replied") as late:
        run.ask("deposit", 3, timeout=0.01)
    baton.worker([account])

    assert client.runs.ask(run.id, "deposit", 3, id=late.value.details["messageId"]) == 123
    assert (client.runs.state(to, "balance"), run.state("other")) == (123, None)
    assert sent.is_started and not run.send("deposit").is_started
    assert run.result() == 123


def test_a_run_takes_decisions_and_signals(baton, client):
    baton.worker([payout])
    approved, rejected = client.runs.start(payout), client.runs.start(payout)
    until(lambda: len(listed(baton, "approvals")) == 2)

    approved.approve("check", comment="fine")
    approved.signal("amount", Decimal("1.50"))
    rejected.reject("check")

    assert approved.result() == Decimal("1.50")
    assert list(rejected.watch())[-1].state == "failed"
    assert list(approved.logs()) == []


def test_schedules_are_put_read_and_deleted(client):
    lookalike = {"$baton": "encoded:k::"}
    client.schedules.put("a", echo, cron="0 9 29 2 *", input=lookalike)
    client.schedules.put("b", payout, cron="0 9 29 2 *")
    client.schedules.delete("b")

    assert client.schedules.get("a").next_at.hour == 9
    assert client.schedules.get("a").job["input"] == lookalike
    with pytest.raises(BatonError) as raised:
        client.schedules.delete("b")
    assert raised.value.code == "schedule_not_found"
