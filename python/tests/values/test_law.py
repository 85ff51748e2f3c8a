"""A value arrives as it was sent, or is refused by name. `BATON_TEST_CASES` sets their number."""

import itertools
import json
import os
from collections import Counter

import pytest
from clients.conftest import database, postgres  # noqa: F401
from hypothesis import HealthCheck, Phase, given, seed, settings
from hypothesis import strategies as st
from pydantic import TypeAdapter

from batonq import BatonError, Worker, durable, task
from batonq.outbox import OUTBOX_SQL, Outbox, Relay
from batonq.testing import MemoryRun, eager

from .kinds import KINDS, described

CASES = int(os.environ.get("BATON_TEST_CASES", 1_000))
VALUES_OF_A_KIND = 10
_numbers = itertools.count()


@pytest.fixture(autouse=True)
def subclasses_in_results(monkeypatch):
    """The tasks return their inputs, subclasses too. test_results.py checks their refusal."""
    monkeypatch.setattr("batonq.typed.shape.check_subclasses", lambda *_, **__: None)


def examples(count):
    chosen = settings(
        database=None,
        deadline=None,
        phases=[Phase.generate],
        max_examples=count,
        suppress_health_check=list(HealthCheck),
    )
    return lambda law: seed(int(os.environ.get("BATON_TEST_SEED", 1)))(chosen(law))


def drawn(kind, data):
    """Of equal values, the one that Pydantic gives: for `Literal[1] | bool`, `True` is 1."""
    value = data.draw(kind.values)
    validated = TypeAdapter(kind.annotation).validate_python(value)
    assert validated == value
    return validated


def programs_of(kind, seen):
    """They describe what they get, and return it."""

    def echo(label, value):
        seen.append(described(value))
        return value

    def whole(value, /):
        return echo("", value)

    async def function(ctx, value):
        seen.append(described(value))
        seen.append(described(await ctx.step("step", lambda: value, returns=kind.annotation)))
        seen.append(described(await ctx.call("call", named.prepare("", value))))
        try:
            signal = ctx.wait_for("signal", returns=kind.annotation)
        except BatonError as refusal:
            assert "the wait for signal cannot tell" in refusal.message
        else:
            seen.append(described(await signal))
        return value

    for one in (echo, whole, function):
        one.__annotations__ = {"value": kind.annotation, "return": kind.annotation}
    name = f"law-{next(_numbers)}"
    named = task(echo, name=name, max_attempts=1)
    return named, task(whole, name=f"{name}-whole"), durable(function, name=name)


def is_refused(kind, named, value):
    try:
        named.prepare("", value)
    except BatonError as refusal:
        assert kind.may_be_refused, refusal
        assert "input.value" in refusal.message
        return True
    return False


@pytest.mark.timeout(0)
def test_in_memory():
    counts = Counter()

    @examples(CASES // VALUES_OF_A_KIND)
    @given(KINDS, st.data())
    def law(kind, data):
        seen = []
        named, whole, function = programs_of(kind, seen)
        for _ in range(VALUES_OF_A_KIND):
            value = drawn(kind, data)
            if is_refused(kind, named, value):
                counts["refused"] += 1
                continue
            seen.clear()
            results = [named.enqueue("", value).result(), whole.enqueue(value).result()]
            run = MemoryRun(function.prepare(value), calls={named: named.function})
            if run.state == "running":
                run.signal("signal", value)

            assert {*seen, *map(described, [*results, run.result()])} == {described(value)}
            counts["kept"] += 1

    with eager():
        law()

    print(json.dumps(counts))
    assert counts["kept"] > 10 * counts["refused"]


@pytest.mark.timeout(0)
def test_through_a_server_and_the_outbox(baton, database):  # noqa: F811
    psycopg = pytest.importorskip("psycopg")
    cases = []

    @examples(min(max(CASES // 100, 25), 160))
    @given(KINDS, st.data())
    def collect(kind, data):
        cases.append((kind, [drawn(kind, data) for _ in range(2)], []))

    collect()
    programs = [programs_of(kind, seen) for kind, _, seen in cases]
    with psycopg.connect(database) as connection:
        connection.execute(OUTBOX_SQL)

    with Worker(sum(programs, ())), Relay(database), psycopg.connect(database) as connection:
        for (kind, values, seen), (named, whole, function) in zip(cases, programs, strict=True):
            for value in values:
                if is_refused(kind, named, value):
                    continue
                seen.clear()
                run = function.start(value)
                Outbox(connection).signal(run.id, "signal", value)
                Outbox(connection).enqueue(named.prepare("", value), idempotency_key=run.id)
                connection.commit()
                results = [whole.enqueue(value).result(60), run.result(60)]
                results.append(named.using(idempotency_key=run.id).enqueue("", value).result(60))

                assert {*seen, *map(described, results)} == {described(value)}
