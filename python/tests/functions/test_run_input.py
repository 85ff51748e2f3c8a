"""A run sees the same input in each replay."""

import enum
from dataclasses import dataclass, field
from datetime import datetime, timedelta, timezone
from decimal import Decimal
from pathlib import Path
from typing import Annotated, NamedTuple
from uuid import UUID, uuid4

import pytest
from pydantic import AfterValidator, BaseModel, Field, HttpUrl, RootModel, SecretStr

from batonq import RunCall, durable, workflow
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


def seen_in_replays(form, annotation, given):
    seen = []

    async def order(ctx, value, /):
        seen.append(value)
        await ctx.wait_for("go")

    order.__annotations__["value"] = annotation
    run = MemoryRun(RunCall(form(order), given, {}))
    if run.state == "running":
        run.signal("go")
    return run, seen


@pytest.mark.parametrize("form", [durable, workflow])
def test_computed_defaults_and_types_stay(form):
    rest = ["card", [1], {"1": "YQ=="}, "/a", "https://example.com/", [1]]
    given = {"euros": 5, "lines": [{"price": "1.10"}], "rest": rest, "$class": 1}

    run, seen = seen_in_replays(form, Payment, given)

    assert run.state == "succeeded" and all(one == seen[0] for one in seen)
    assert (seen[-1].cents, seen[-1].lines[0].price) == (500, Decimal("1.10"))
    assert seen[-1].rest[:2] == (Kind.CARD, Point(1))


@pytest.mark.parametrize("form", [durable, workflow])
def test_a_set_has_the_same_order_in_every_process(form):
    _, seen = seen_in_replays(form, set[str], list("qwertyuiop"))

    assert {"".join(one) for one in seen} == {"eiopqrtuwy"}


def test_no_validator_runs_again():
    calls = []
    at = datetime.now(timezone.utc) + timedelta(days=1)
    checked = Annotated[datetime, AfterValidator(lambda at: calls.append(at) or at)]

    _, seen = seen_in_replays(durable, checked, at.isoformat())

    assert (calls, seen[-1]) == ([at], at)


def test_a_deployment_changes_neither_a_default_nor_the_class_of_a_local_model():
    def version(default):
        class Order(BaseModel):
            id: int

        @durable
        async def order(ctx, given: Order, fee: int = default):
            await ctx.wait_for("go")
            return isinstance(given, Order), fee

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
    run, seen = seen_in_replays(durable, annotation, given)

    assert (run.error.code, seen) == ("invalid_input", []) and message in run.error.message
