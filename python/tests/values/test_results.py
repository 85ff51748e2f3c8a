"""A result changes its class only on request, and a sender learns what is not sent."""

from abc import ABC, abstractmethod
from dataclasses import dataclass

import pytest
from pydantic import BaseModel, SecretStr, SerializeAsAny

from batonq import BatonError, Worker, durable, task, v2, workflow
from batonq.testing import MemoryRun
from batonq.typed.shape import shape_of
from batonq.untidy import warn_once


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


def stored_and_read(annotation, value):
    text = shape_of(annotation).encode_result(value, is_exact=True, keeps_subclasses=False)
    return text, shape_of(annotation).load("result", text)


@pytest.mark.parametrize(
    ("annotation", "value", "expected"),
    [
        (Card, FULL, CARD),
        (Card | None, FULL, CARD),
        (tuple[Card, int], (FULL, 1), (CARD, 1)),
        (Wallet, Wallet(cards={"a": [FULL]}), Wallet(cards={"a": [CARD]})),
        (Wallet, {"cards": {"a": [FULL]}}, Wallet(cards={"a": [CARD]})),
        (Wallet, FullWallet(cards={"a": [FULL]}), Wallet(cards={"a": [CARD]})),
        (list[Card], (FULL,), [CARD]),
        (list[Card], [PinCard(holder="a", number="4242", pin="1") for _ in range(20)], [CARD] * 20),
        (Yes | No, Fraud("a", "4242"), No("a")),
    ],
)
def test_a_result_of_0_4_stores_no_field_of_a_subclass(
    annotation, value, expected, caplog, monkeypatch
):
    monkeypatch.setenv("BATON_PYTHON_RESULTS", "0.4")
    text, read = stored_and_read(annotation, value)

    assert (b"4242" in text, read) == (False, expected)
    assert "4242" in repr(value)
    assert "so a result arrives as" in caplog.text


@pytest.mark.parametrize(
    ("annotation", "value"),
    [
        (Card, BlockedCard(holder="a")),
        (Card | FullCard, FULL),
        (SerializeAsAny[Card], FULL),
        (Method, Debit(holder="a", number="1")),
    ],
)
def test_a_subclass_stays_if_its_annotation_hides_nothing(annotation, value, monkeypatch):
    monkeypatch.setenv("BATON_PYTHON_RESULTS", "0.4")

    assert stored_and_read(annotation, value)[1] == value


@pytest.mark.parametrize("strict", ["true", "false"])
@pytest.mark.parametrize(
    ("annotation", "value"),
    [
        (Card, FULL),
        (list[Card], [FULL, CARD]),
        (Wallet, Wallet(cards={"a": [FULL]})),
        (Yes | No, Fraud("a", "1")),
    ],
)
def test_a_result_keeps_its_class(annotation, value, strict, monkeypatch):
    monkeypatch.setenv("BATON_STRICT", strict)

    assert stored_and_read(annotation, value)[1] == value


def test_a_subclass_that_cannot_be_stored_fails_its_reader():
    with pytest.raises(BatonError):
        stored_and_read(Card, PinCard(holder="a", number="4242", pin="1"))


def find_card() -> Card:
    return FULL


def test_the_current_defaults_neither_store_nor_narrow_a_subclass(baton):
    find = v2.task(name="find-v2")(find_card)
    baton.worker([find])
    job = find.enqueue()

    with pytest.raises(BatonError, match="FullCard has fields") as refusal:
        job.result(120)
    assert "4242" not in str(refusal.value.details["result"])


@pytest.mark.parametrize(("release", "count"), [("", 2), ("0.3", 0), ("0.4", 0)])
def test_a_worker_names_the_results_that_can_be_subclasses(release, count, caplog, monkeypatch):
    monkeypatch.setenv("BATON_PYTHON_RESULTS", release)

    @task
    def explicit() -> No | Fraud: ...

    @workflow
    async def pay(ctx):
        await ctx.step("find", find_card)

    Worker([task(find_card), explicit, pay])

    assert ["returns a FullCard" in one for one in caplog.messages] == [True] * count


def test_a_strict_worker_of_0_4_fails_the_reader_of_a_subclass(monkeypatch):
    monkeypatch.setenv("BATON_PYTHON_RESULTS", "0.4")
    monkeypatch.setenv("BATON_STRICT", "true")

    with pytest.raises(BatonError, match="FullCard has fields"):
        stored_and_read(Card, FULL)


@pytest.mark.parametrize(
    ("form", "release", "expected"),
    [(workflow, "", "FullCard"), (workflow, "0.4", "Card"), (durable, "0.4", "FullCard")],
)
def test_a_function_computes_with_subclasses(form, release, expected, baton, monkeypatch):
    monkeypatch.setenv("BATON_PYTHON_RESULTS", release)

    @task(name=f"find-{expected}{release}")
    def find() -> Card:
        return FULL

    @form(name=f"pay-{expected}{release}")
    async def pay(ctx):
        cards = [await ctx.step("step", find.function), await ctx.call("call", find.prepare())]
        return [type(card).__name__ for card in cards]

    baton.worker([find, pay])

    assert pay.start().result(120) == [expected] * 2
    assert MemoryRun(pay.prepare(), calls={find: find.function}).result() == [expected] * 2


def test_a_sender_is_told_of_a_private_attribute_that_it_has_set(caplog):
    @task
    def export(scopes: list[Scoped]): ...

    export.prepare([scope := Scoped(id=1)])
    assert caplog.text == ""

    scope._tenant = "acme"
    export.prepare([scope])

    assert [one.message.split()[0] for one in caplog.records] == ["Scoped._tenant"]
    assert "acme" not in caplog.text
