"""A run sees the same input in each replay."""

import enum
import math
from collections import OrderedDict, defaultdict, deque
from dataclasses import dataclass, field, make_dataclass
from datetime import UTC, datetime, timedelta, tzinfo
from decimal import Decimal
from pathlib import Path
from typing import Annotated, NamedTuple
from uuid import UUID, uuid4
from zoneinfo import ZoneInfo

import pytest
from pydantic import (
    AfterValidator,
    BaseModel,
    Field,
    HttpUrl,
    PrivateAttr,
    RootModel,
    SecretStr,
    create_model,
)

from batonq import RunCall, durable
from batonq.testing import MemoryRun


class Kind(enum.Enum):
    CARD = "card"


class Point(NamedTuple):
    x: int


@dataclass(frozen=True)
class Line:
    price: Decimal
    id: UUID = field(default_factory=uuid4)


class Payment(BaseModel, extra="allow"):
    cents: Annotated[int, AfterValidator(lambda euros: euros * 100)] = Field(alias="euros")
    reference: UUID = Field(default_factory=uuid4)
    lines: list[Line] = []
    rest: tuple[Kind, Point, dict[int, bytes], Path, HttpUrl, RootModel[list[int]]] | None = None


def seen_in_replays(annotation, given):
    seen = []

    async def order(ctx, value, /):
        seen.append(value)
        await ctx.wait_for("go")

    order.__annotations__["value"] = annotation
    run = MemoryRun(RunCall(durable(order), given, {}))
    if run.state == "running":
        run.signal("go")
    return run, seen


def test_computed_defaults_and_types_stay():
    rest = ["card", [1], {"1": "a"}, "/a", "https://example.com/", [1]]
    given = {"euros": 5, "lines": [{"price": "1.10"}], "rest": rest, "$class": 1}

    run, seen = seen_in_replays(Payment, given)

    assert run.state == "succeeded" and all(one == seen[0] for one in seen)
    assert (seen[-1].cents, seen[-1].lines[0].price) == (500, Decimal("1.10"))
    assert seen[-1].rest[:2] == (Kind.CARD, Point(1))


def test_a_set_has_the_same_order_in_every_process():
    _, seen = seen_in_replays(set[str], list("qwertyuiop"))

    assert {"".join(one) for one in seen} == {"eiopqrtuwy"}


def test_no_validator_runs_again():
    calls = []
    at = datetime.now(UTC) + timedelta(days=1)
    checked = Annotated[datetime, AfterValidator(lambda at: calls.append(at) or at)]

    _, seen = seen_in_replays(checked, at.isoformat())

    assert (calls, seen[-1]) == ([at], at)


def test_a_deployment_changes_neither_a_default_nor_the_class_of_a_local_model():
    def version(default):
        class Order(BaseModel):
            id: int

        @durable
        async def order(ctx, given: Order, fee: int = default):
            await ctx.wait_for("go")
            return [isinstance(given, Order), fee]

        return order

    run = MemoryRun(RunCall(version(1), {"given": {"id": 7}}, {}))
    run.deploy(version(2))
    run.signal("go")

    assert run.result() == [True, 1]


@pytest.mark.parametrize(
    ("annotation", "given", "message"),
    [(int, "x", "valid integer"), (dict[str, SecretStr], {"pin": "1"}, "input.pin is a SecretStr")],
)
def test_an_input_that_cannot_be_kept_fails_the_run_before_any_step(annotation, given, message):
    run, seen = seen_in_replays(annotation, given)

    assert (run.error.code, seen) == ("invalid_input", []) and message in run.error.message


@dataclass
class Cart:
    prices: list[int]

    def __post_init__(self):
        self.total = sum(self.prices)


class Ticket(BaseModel):
    seat: str
    _reference: UUID = PrivateAttr(default_factory=uuid4)
    _label: str = ""

    def model_post_init(self, _context):
        self.seat += "!"
        self._label = self.seat.upper()


def after(kind, validator):
    return Annotated[kind, AfterValidator(validator)]


@pytest.mark.parametrize(
    ("annotation", "given", "read", "expected"),
    [
        (
            after(datetime, lambda at: at.astimezone(ZoneInfo("Europe/Berlin"))),
            "2031-03-29T08:00:00Z",
            lambda at: (at + timedelta(days=2)).isoformat(),
            "2031-03-31T09:00:00+02:00",
        ),
        (
            after(dict[str, int], lambda by: dict(sorted(by.items()))),
            {"b": 1, "a": 2},
            list,
            ["a", "b"],
        ),
        (Cart, {"prices": [1, 2]}, lambda cart: cart.total, 3),
        (create_model("Seat", cls=(str, ...)), {"cls": "first"}, dict, {"cls": "first"}),
        (Ticket, {"seat": "first"}, lambda one: (one.seat, one._label), ("first!", "FIRST!")),
        (defaultdict[str, list[int]], {"a": [1]}, lambda by: (by["a"], by["b"]), ([1], [])),
        (OrderedDict[str, Decimal], {"a": "1.5"}, lambda by: by.popitem(), ("a", Decimal("1.5"))),
        (after(list[Decimal], lambda some: deque(some, 2)), ["1"], lambda some: some.maxlen, 2),
        (after(float, lambda limit: limit or math.inf), 0, float, math.inf),
    ],
)
def test_the_function_gets_what_validation_has_made(annotation, given, read, expected):
    run, seen = seen_in_replays(annotation, given)

    assert (run.error, read(seen[0]), read(seen[-1])) == (None, expected, expected)


def test_a_recorded_input_keeps_attributes_that_are_no_fields():
    given = [{"prices": [1, 2]}, {"seat": "first"}, ["a"]]

    _, seen = seen_in_replays(tuple[Cart, Ticket, set[str]], given)

    assert {(cart.total, ticket._reference) for cart, ticket, _ in seen} == {
        (3, seen[0][1]._reference)
    }


def test_a_time_zone_that_has_no_name_is_refused():
    class Seasonal(tzinfo):
        def utcoffset(self, at):
            return at and timedelta(hours=1 + (3 < at.month < 11))

    local = after(datetime, lambda at: at.replace(tzinfo=Seasonal()))

    run, _ = seen_in_replays(local, "2031-03-29T08:00:00")

    assert run.error.code == "invalid_input"


@pytest.mark.parametrize("kind", [set, frozenset])
def test_what_is_derived_from_a_set_has_its_order(kind):
    _, [letters, *_] = seen_in_replays(kind[str], list("qwertyuiop"))

    derived = [letters.copy(), letters - {"a"}, kind("e") | letters, letters.union("e")]

    assert {"".join(one) for one in derived} == {"eiopqrtuwy"}
    assert repr(letters & {"e"}) == repr(kind("e"))


def test_a_set_pops_in_its_order():
    _, [letters, *_] = seen_in_replays(set[str], list("qwertyuiop"))

    assert "".join(letters.pop() for _ in range(10)) == "eiopqrtuwy"


def deployed(before, given, later):
    """A waiting run of `order(ctx, value: before)`, after a deployment has changed the type."""

    def version(annotation):
        async def order(ctx, value):
            await ctx.wait_for("go")
            return repr(value)

        order.__annotations__["value"] = annotation
        return durable(order)

    is_whole = hasattr(before, "model_fields")
    run = MemoryRun(RunCall(version(before), given if is_whole else {"value": given}, {}))
    run.deploy(version(later))
    run.signal("go")
    return run, lambda: run.deploy(version(before))


def model(**added):
    return create_model("Order", id=(int, 0), **added)


def record(*added):
    return make_dataclass("Order", [("id", int), *added])


@pytest.mark.parametrize(
    ("before", "given", "later", "reason"),
    [
        (str, "1.5", Decimal, "input.value is of type str, but the code expects Decimal"),
        (Decimal, "1.5", float | None, "input.value is of type Decimal"),
        (list[str], ["2030-01-01"], list[datetime], "input.value[0] is of type str"),
        (int, 1, model(), "input is of type dict, but the code expects Order"),
        (model(), {"id": 1}, create_model("Order", id=(UUID, ...)), "input.id is of type int"),
        (model(), {}, model(key=(str, ...)), "input lacks key"),
        (model(), {}, model(key=(UUID, Field(default_factory=uuid4))), "input lacks key"),
        (record(), {"id": 1}, record(("key", UUID, field(default_factory=uuid4))), "lacks key"),
    ],
)
def test_a_run_pauses_while_its_input_does_not_fit_the_types(before, given, later, reason):
    run, roll_back = deployed(before, given, later)

    assert run.state == "paused" and reason in run.error.message
    roll_back()
    assert run.state == "succeeded"


@pytest.mark.parametrize(
    ("before", "given", "later", "expected"),
    [
        (str, "1.5", str | Decimal, "'1.5'"),
        (int, 1, float | None, "1"),
        (str, "abc", Annotated[str, Field(max_length=1)], "'abc'"),
        (after(str, int), "1", after(str, int), "1"),
        (model(fee=(Decimal, 0)), {}, model(fee=(Decimal, 1)), "Order(id=0, fee=0)"),
        (model(), {}, model(tags=(list[str], Field(default_factory=list))), "Order(id=0, tags=[])"),
        (
            record(),
            {"id": 1},
            record(("tags", list, field(default_factory=list))),
            "Order(id=1, tags=[])",
        ),
    ],
)
def test_a_run_goes_on_after_a_compatible_change_of_the_types(before, given, later, expected):
    run, _ = deployed(before, given, later)

    assert run.result() == expected


@pytest.mark.parametrize(
    ("annotation", "given"),
    [
        (Payment, {"euros": 5, "lines": [{"price": "1.10"}]}),
        (tuple[Kind, Point, dict[int, bytes], Path], ["card", [1], {"1": "YQ=="}, "/a"]),
        (tuple[Cart, Ticket, set[str]], [{"prices": [1]}, {"seat": "a"}, ["a"]]),
        (RootModel[list[Line]], [{"price": "1"}]),
        (
            create_model("Paid", __config__={"use_enum_values": True}, by=(Kind, ...)),
            {"by": "card"},
        ),
    ],
)
def test_the_same_types_fit_after_a_deployment(annotation, given):
    async def order(ctx, value, /):
        await ctx.wait_for("go")

    order.__annotations__["value"] = annotation
    run = MemoryRun(RunCall(durable(order), given, {}))
    run.deploy(durable(order))

    assert (run.state, run.error) == ("running", None)


def test_a_run_goes_on_when_its_input_has_expired():
    today = [1]

    def require_open(day):
        if day < today[0]:
            raise ValueError("expired")
        return day

    class Offer(BaseModel):
        last_day: Annotated[int, AfterValidator(require_open)]

    @durable
    async def order(ctx, offer: Offer):
        await ctx.wait_for("go")
        return offer.last_day

    run = MemoryRun(order.prepare(Offer(last_day=2)))
    today[0] = 3
    run.signal("go")

    assert run.result() == 2
