"""A result never changes its class, and a sender learns what is not sent."""

from abc import ABC, abstractmethod
from dataclasses import dataclass

import pytest
from pydantic import BaseModel, SecretStr, SerializeAsAny

from batonq import BatonError, durable, task
from batonq.testing import MemoryRun
from batonq.typed.shape import shape_of
from batonq.warn_once import warn_once


class Card(BaseModel):
    holder: str
    brand: str = "visa"


class FullCard(Card):
    number: str


class BlockedCard(Card):
    pass


class Wallet(BaseModel):
    cards: dict[str, list[Card]]


class FullWallet(Wallet):
    cards: dict[str, list[FullCard]]


class PinCard(FullCard):
    pin: SecretStr


@dataclass
class Yes:
    note: str


@dataclass
class No:
    note: str


@dataclass
class Fraud(No):
    number: str


class Method(BaseModel, ABC):
    holder: str

    @abstractmethod
    def pay(self): ...


class Debit(Method):
    number: str

    def pay(self): ...


class Scoped(BaseModel):
    id: int
    _tenant: str = "public"
    _label: str = ""

    def model_post_init(self, _):
        self._label = f"#{self.id}"


FULL, CARD = FullCard(holder="a", number="4242"), Card(holder="a")


@pytest.fixture(autouse=True)
def warnings():
    warn_once.cache_clear()


def stored_and_read(annotation, value, *, keeps_subclasses):
    shape = shape_of(annotation)
    text = shape.encode_result(value, is_exact=True, keeps_subclasses=keeps_subclasses)
    return shape.load("result", text)


@pytest.mark.parametrize(
    ("annotation", "value"),
    [
        (Card, FULL),
        (Card | None, FULL),
        (tuple[Card, int], (FULL, 1)),
        (Wallet, Wallet(cards={"a": [FULL]})),
        (Wallet, {"cards": {"a": [FULL]}}),
        (Wallet, FullWallet(cards={"a": [FULL]})),
        (list[Card], (FULL,)),
        (list[Card], [PinCard(holder="a", number="4242", pin="1") for _ in range(20)]),
        (Yes | No, Fraud("a", "4242")),
    ],
)
def test_a_subclass_with_more_fields_fails_the_reader_of_a_job(annotation, value):
    with pytest.raises(BatonError, match="has fields that the annotation"):
        stored_and_read(annotation, value, keeps_subclasses=False)


@pytest.mark.parametrize(
    ("annotation", "value"),
    [
        (Card, BlockedCard(holder="a")),
        (Card | FullCard, FULL),
        (SerializeAsAny[Card], FULL),
        (Method, Debit(holder="a", number="1")),
    ],
)
def test_a_subclass_stays_if_its_annotation_hides_nothing(annotation, value):
    assert stored_and_read(annotation, value, keeps_subclasses=False) == value


@pytest.mark.parametrize(
    ("annotation", "value"),
    [
        (Card, FULL),
        (list[Card], [FULL, CARD]),
        (Wallet, Wallet(cards={"a": [FULL]})),
        (Yes | No, Fraud("a", "1")),
    ],
)
def test_a_result_in_a_run_keeps_its_class(annotation, value, caplog):
    assert stored_and_read(annotation, value, keeps_subclasses=True) == value
    assert "a result stores them" in caplog.text


def test_a_subclass_that_cannot_be_stored_fails_its_reader():
    with pytest.raises(BatonError):
        stored_and_read(Card, PinCard(holder="a", number="4242", pin="1"), keeps_subclasses=True)


def find_card() -> Card:
    return FULL


def test_a_job_neither_stores_nor_narrows_a_subclass(baton):
    find = task(find_card)
    baton.worker([find])
    job = find.enqueue()

    with pytest.raises(BatonError, match="FullCard has fields") as refusal:
        job.result(120)
    assert "4242" not in str(refusal.value.details["result"])


def test_a_function_computes_with_subclasses(baton):
    find = task(find_card)

    @durable
    async def pay(ctx):
        cards = [await ctx.step("step", find.function), await ctx.call("call", find.prepare())]
        return [type(card).__name__ for card in cards]

    baton.worker([find, pay])

    assert pay.start().result(120) == ["FullCard"] * 2
    assert MemoryRun(pay.prepare(), calls={find: find.function}).result() == ["FullCard"] * 2


def test_a_sender_is_told_of_a_private_attribute_that_it_has_set(caplog):
    @task
    def export(scopes: list[Scoped]): ...

    export.prepare([scope := Scoped(id=1)])
    assert caplog.text == ""

    scope._tenant = "acme"
    export.prepare([scope])

    assert [one.message.split()[0] for one in caplog.records] == ["Scoped._tenant"]
    assert "acme" not in caplog.text
