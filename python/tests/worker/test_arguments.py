import enum
from dataclasses import dataclass
from datetime import date, datetime, timedelta
from decimal import Decimal
from typing import Annotated
from uuid import UUID

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st
from pydantic import BaseModel, Field, SecretStr

from batonq import BatonError, durable, task


class Colour(enum.Enum):
    RED = "red"


@dataclass
class Line:
    sku: UUID
    colour: Colour


class Order(BaseModel):
    order_id: int = Field(alias="orderId")
    lines: list[Line] = []
    weight: float | None = None
    password: SecretStr | None = None


VALUES = {
    int: st.integers(),
    float: st.floats(allow_nan=False, allow_infinity=False),
    str: st.text() | st.just("\ud800"),
    bytes: st.binary(),
    Decimal: st.decimals(allow_nan=False, allow_infinity=False),
    datetime: st.datetimes(),
    timedelta: st.timedeltas(timedelta(-1_000), timedelta(1_000)),
    dict[date, set[int]]: st.dictionaries(st.dates(), st.sets(st.integers(-9, 9))),
    tuple[bool, Colour | None]: st.tuples(st.booleans(), st.sampled_from([Colour.RED, None])),
    Order: st.builds(Order, orderId=st.integers(), lines=st.lists(st.builds(Line))),
}


def echo_of(index, kind):
    def echo(first: kind, /, *rest: kind, last: kind, **more: kind) -> list[kind]:
        assert all(type(one) is type(first) for one in (*rest, last, *more.values()))
        return [first, *rest, last, *more.values()]

    return task(echo, name=f"echo-{index}", max_attempts=1)


def test_a_job_gives_what_a_direct_call_gives(baton):
    tasks = [echo_of(*pair) for pair in enumerate(VALUES)]
    baton.worker(tasks)

    @settings(
        derandomize=True, deadline=None, max_examples=25, suppress_health_check=list(HealthCheck)
    )
    @given(st.tuples(*VALUES.values()))
    def law(values):
        for echo, it in zip(tasks, values, strict=True):
            assert echo.enqueue(it, it, last=it, more=it).result(60) == [it] * 4

    law()


@task
def ship(order: Order) -> None: ...


@task
def resize(width: Annotated[int, Field(gt=0)] = 1, note=None) -> int:
    return width


def test_the_input_is_what_other_languages_would_send(baton):
    baton.worker([resize])

    assert ship.prepare(Order(orderId=7)).input["orderId"] == 7
    assert resize.prepare(3).input == {"width": 3}
    assert baton.client.enqueue("resize").result(60) == 1
    for input in ({"width": 0}, {"widht": 1}, [1]):
        with pytest.raises(BatonError) as refusal:
            baton.client.enqueue("resize", input)
        assert refusal.value.code == "invalid_input"


class Renamed(BaseModel):
    cents: int = Field(0, serialization_alias="amount")
    is_test: bool = Field(False, exclude=True)


@task
def refund(renamed: Renamed) -> None: ...


class Hidden(BaseModel):
    cents: int = Field(0, exclude=True)


def test_a_field_of_a_result_never_turns_into_its_default(baton):
    @task
    def price() -> list[Renamed]:
        return [Renamed(cents=5)]

    @durable
    async def pay(ctx) -> int:
        return (await ctx.step("price", lambda: Hidden(cents=5), returns=Hidden)).cents

    baton.worker([price, pay])

    for handle in (price.enqueue(), pay.start()):
        with pytest.raises(BatonError, match="cents would be lost"):
            handle.result(60)


@pytest.mark.parametrize(
    ("mistake", "said"),
    [
        (lambda: resize.prepare(0), "input.width: Input should be greater than 0"),
        (lambda: resize.prepare(height=1), "unexpected keyword argument 'height'"),
        (lambda: resize.prepare(note=date.today()), "annotate the parameter"),
        (lambda: ship.prepare(Order(orderId=1, weight=float("nan"))), "must be JSON"),
        (lambda: ship.prepare(Order(orderId=1, password="x")), "asterisks"),
        (lambda: refund.prepare(Renamed(cents=5)), "Renamed.cents"),
        (lambda: refund.prepare(Renamed(is_test=True)), "Renamed.is_test"),
        (lambda: resize.using(max_attempt=1), 'did you mean "max_attempts"'),
        (lambda: resize.using(delay="1M"), "delay must be seconds"),
        (lambda: resize.using(run_at=datetime.now()), "with a time zone"),
        (lambda: resize.using(tags="one"), "tags must be a list"),
        (lambda: resize.using(priority=True), "must be an integer"),
        (lambda: resize.using(debounce={"key": "k"}), "debounce.delay is required"),
        (lambda: resize.schedule(cron="* * * * *", every=1), "exactly one"),
        (lambda: task(abs, time_limit=1), "use attempt_timeout"),
        (lambda: resize.delay(1), "use enqueue"),
        (lambda: task("name"), "needs a function"),
    ],
)
def test_what_would_arrive_changed_or_not_at_all_is_refused(mistake, said):
    with pytest.raises((BatonError, AttributeError), match=said):
        mistake()
