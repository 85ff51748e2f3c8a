"""`batonq.v2` beside `batonq` in one process."""

from decimal import Decimal
from importlib import import_module
from typing import Any

import pytest

import batonq
from batonq import BatonError, JobFailedError, RunFailedError, v2
from batonq.__main__ import _parser
from batonq.client.http.driver import block
from batonq.client.http.transport import Request
from batonq.v2.outbox import OUTBOX_SQL, Outbox
from batonq.worker.prune_flag import resolve_prune_flag

TEXT, VALUE = "${secret.key}", "the-value-of-the-secret"


def length(text: str) -> int:
    return len(text)


old, new = batonq.task(length, name="old"), v2.task(length, name="new")


@pytest.fixture
def served(baton):
    baton.worker([old, new])
    body = b'{"value":"%b"}' % VALUE.encode()
    block(baton.client._api.call(Request("PUT", "/secrets/key", body)))


def test_text_is_text_if_the_client_or_the_task_is_v2(served, monkeypatch):
    monkeypatch.setenv("BATON_SECRETS_IN_TEXT", "true")
    v2.configure(secrets_in_text=True)
    by_name = [one.enqueue("old", {"text": TEXT}) for one in (v2.Client(), v2.default_client())]

    assert [job.result(60) for job in (new.enqueue(TEXT), *by_name)] == [len(TEXT)] * 3
    assert new.enqueue(v2.secret("key")).result(60) == len(VALUE)
    assert old.enqueue(TEXT).result(60) == len(VALUE)


def test_an_embedded_client_and_an_outbox_keep_text(served, database, monkeypatch):
    psycopg = pytest.importorskip("psycopg")
    monkeypatch.setenv("BATON_SECRETS_IN_TEXT", "true")
    with psycopg.connect(database) as tx:
        tx.execute(OUTBOX_SQL)
        Outbox(tx).enqueue("old", {"text": TEXT})
        [(stored,)] = tx.execute("select input::text from baton_outbox.entry")

    with v2.embed_baton() as client:
        assert isinstance(client, v2.Client)
        assert client.enqueue("old", {"text": TEXT}).result(60) == len(TEXT)
    assert f"${TEXT}" in stored


def test_a_v2_worker_does_not_guess_what_text_means_to_an_older_task(served):
    @batonq.task(max_attempts=1)
    def forward() -> int:
        return old.enqueue(TEXT).result(60)

    with v2.Worker([forward]), pytest.raises(JobFailedError, match="secrets_in_text"):
        forward.enqueue().result(60)
    with v2.Worker([forward], secrets_in_text=True):
        assert forward.enqueue().result(60) == len(VALUE)


@pytest.mark.parametrize("name", ["Client", "AsyncClient", "embed_baton"])
def test_references_in_text_cannot_be_turned_on(name):
    with pytest.raises(BatonError, match="cannot be True"):
        getattr(v2, name)(secrets_in_text=True)


def test_a_value_that_would_arrive_changed_is_refused_only_by_v2():
    def pay(order: dict[str, Any]) -> None: ...

    with pytest.raises(BatonError, match="plain JSON"):
        v2.task(pay).prepare({"total": Decimal(1)})
    assert batonq.task(pay).prepare({"total": Decimal(1)}).input == {"order": {"total": "1"}}


def test_a_step_whose_result_would_arrive_changed_fails_only_in_v2(baton):
    def price() -> dict[str, Any]:
        return {"total": Decimal(1)}

    async def order(ctx):
        return await ctx.step("price", price)

    lenient, strict = batonq.durable(order, name="lenient"), v2.durable(order, name="strict")
    baton.worker([lenient, strict])

    with pytest.raises(RunFailedError, match="plain JSON"):
        strict.start().result(60)
    assert lenient.start().result(60) == {"total": "1"}


def test_a_v2_task_gets_ten_attempts(served):
    tasks = old, new, new.using(max_attempts=2)

    assert [one.enqueue("").get().max_attempts for one in tasks] == [3, 10, 2]


@pytest.mark.parametrize(
    ("flag", "tasks", "option"),
    [
        ("--prune", [new], "prune"),
        ("--prune", [old], "prune_schedules"),
        ("--prune", [old, new], "prune_schedules"),
        ("--prun", [old], "prune_schedules"),
        ("--prune-schedules", [new], "prune_schedules"),
        ("--full-prune", [old], "prune"),
    ],
)
def test_prune_removes_everything_only_if_all_tasks_are_v2(flag, tasks, option):
    flags = vars(_parser().parse_args(["worker", "shop", flag]))
    resolve_prune_flag(flags, tasks)

    assert [name for name, value in flags.items() if "prune" in name and value] == [option]


def test_v2_has_all_names_but_the_older_function_form():
    for part in ("", ".outbox", ".testing"):
        names = set(import_module(f"batonq{part}").__all__) - {"workflow"}
        assert [one for one in names if not hasattr(import_module(f"batonq.v2{part}"), one)] == []
    with pytest.raises(ImportError, match="use durable"):
        from batonq.v2 import workflow  # noqa: F401
