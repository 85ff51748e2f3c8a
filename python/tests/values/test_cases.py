"""Hand-picked values: those that JSON changes, and those that readers without marks must get."""

import enum
import functools
import json
import re
import sqlite3
from collections.abc import Iterable
from dataclasses import dataclass
from datetime import date, datetime
from decimal import Decimal
from pathlib import Path
from typing import Annotated, Literal
from uuid import UUID, uuid4
from zoneinfo import ZoneInfo

import pytest
from pydantic import (
    AfterValidator,
    BaseModel,
    BeforeValidator,
    Field,
    PlainSerializer,
    StringConstraints,
    TypeAdapter,
    model_serializer,
    model_validator,
)
from typing_extensions import TypedDict

from batonq import BatonError, durable, secret, task
from batonq.functions.results import result_type
from batonq.json_text import to_json
from batonq.marks import MARK, read_marked
from batonq.signature import Signature
from batonq.testing import MemoryRun
from batonq.typed.messages import with_classes
from batonq.warn_once import warn_once

from .kinds import Right, described

ID = UUID(int=5)


@dataclass
class Approved:
    note: str


@dataclass
class Declined:
    note: str


class Patch(BaseModel):
    name: str | None = None
    email: str | None = None


class Mail(BaseModel):
    to: str


class InvoiceMail(Mail):
    attachment: str


class Upload(BaseModel):
    data: bytes


class Closed(BaseModel, extra="forbid"):
    kind: Literal["closed"] = "closed"
    id: UUID = Field(default_factory=uuid4)
    name: str | None = None
    count: int = 3


class Shut(BaseModel, extra="forbid"):
    kind: Literal["shut"] = "shut"


class Draft(BaseModel, extra="forbid"):
    title: str


class Post(BaseModel, extra="forbid"):
    id: int
    title: str


class Page(BaseModel):
    id: int
    title: str


class Open(BaseModel, extra="allow"):
    at: datetime = Field(default_factory=datetime.now)


class Counts(BaseModel):
    a: int = 0

    @model_validator(mode="before")
    @classmethod
    def read(cls, given):
        return {name: int(one) for name, one in given.items()}


class Version(BaseModel):
    major: int
    minor: int = 0

    @model_serializer
    def write(self):
        return f"{self.major}.{self.minor}"

    @model_validator(mode="before")
    @classmethod
    def read(cls, given):
        if isinstance(given, str):
            return dict(zip(("major", "minor"), given.split("."), strict=True))
        return given


class Folder(BaseModel):
    path: Path = "/srv"


class Session(BaseModel):
    token: str | None = Field(None, exclude=True)


class Price(BaseModel):
    cents: Annotated[int, AfterValidator(lambda euros: euros * 100)]


class Stamped(BaseModel):
    stamp: Annotated[UUID, AfterValidator(lambda _: uuid4())]


class Row(TypedDict):
    id: int


Words = Annotated[list[str], BeforeValidator(lambda text: text.split(","))]
Rounded = Annotated[float, PlainSerializer(lambda number: round(number, 1))]


@pytest.fixture(autouse=True)
def warnings_anew():
    warn_once.cache_clear()


def echo_of(annotation):
    def echo(value, label=""):
        return value

    echo.__annotations__ = {"value": annotation, "label": str, "return": annotation}
    return echo


def sent(annotation, value, level="omit"):
    return Signature(echo_of(annotation)).input_of([value], {}, level)


def read(annotation, input):
    return Signature(echo_of(annotation)).arguments_of(to_json("input", input))[0][0]


def test_a_subclass_in_an_input_arrives_with_its_fields(baton):
    @task
    def attachment_of(mail: Mail, label: str = "") -> str:
        return mail.attachment

    baton.worker([attachment_of])

    assert attachment_of.enqueue(InvoiceMail(to="a", attachment="7.pdf")).result(60) == "7.pdf"


def test_a_server_accepts_what_pydantic_accepts_and_values_arrive_as_sent(baton):
    cases = [
        (Approved | Declined, Declined("stolen card")),
        (Patch, Patch(name="x")),
        (str | bytes, b"hello"),
        (str | Path, Path("/srv")),
        (Upload, Upload(data=b"\x89PNG")),
        (Right, Right.READ | Right.WRITE),
        (enum.IntFlag("Bits", "A B"), 3),
        (Annotated[str, Field(pattern=r"^\w+$")], "Köln"),
        (Annotated[str, Field(pattern=r"\Aabc\z")], "abc"),
        (Annotated[str, Field(pattern=r"(?i)^abc$")], "ABC"),
        (Annotated[str, StringConstraints(strip_whitespace=True, max_length=3)], " abc "),
        (Annotated[bytes, Field(max_length=32)], b"x" * 32),
        (Annotated[float, Field(multiple_of=0.25)], 1234567.75),
        (Annotated[int, AfterValidator(lambda number: number * 2)], 0),
        (set[int], {2**60, 2**60 + 1}),
    ]
    tasks = [task(echo_of(kind), name=f"echo-{at}") for at, (kind, _) in enumerate(cases)]
    baton.worker(tasks)

    jobs = [one.enqueue(value) for one, (_, value) in zip(tasks, cases, strict=True)]

    assert [described(job.result(60)) for job in jobs] == [
        described(TypeAdapter(kind).validate_python(value)) for kind, value in cases
    ]


def test_a_function_computes_with_what_its_steps_and_calls_return(baton):
    def check() -> Approved | Declined:
        return Declined("stolen card")

    @task
    def price():
        return Decimal("19.99")

    @durable
    async def order(ctx) -> str:
        verdict = await ctx.step("check", check)
        return f"{type(verdict).__name__} {await ctx.call('price', price.prepare()) * 2}"

    baton.worker([price, order])

    assert order.start().result(60) == "Declined 39.98"


@pytest.mark.parametrize(
    ("annotation", "value", "expected"),
    [
        (dict[str, int], {7: 1, ID: 2}, {"7": 1, str(ID): 2}),
        (set[str], {ID}, {str(ID)}),
        (Words, "a,b", ["a", "b"]),
        (Folder, Folder(), Folder(path="/srv")),
    ],
)
def test_converts_to_the_declared_type(annotation, value, expected):
    assert read(annotation, sent(annotation, value)) == expected


@pytest.mark.parametrize(
    ("annotation", "value"),
    [
        (Rounded, 1.26),
        (str | int, ID),
        (set, {ID}),
        (Row, {"id": 1, "etag": "x"}),
        (Version, Version(major=1)),
        (tuple[Rounded, Approved | Declined], (1.26, Declined(""))),
        (Stamped, Stamped(stamp=ID)),
    ],
)
def test_refuses_a_change_that_the_annotation_asks_for(annotation, value):
    with pytest.raises(BatonError, match=r"input\.value"):
        sent(annotation, value)


class Tagged(TypedDict):
    kind: Literal["tagged"]
    id: int


def waiting_for(annotation):
    async def function(ctx):
        return repr(await ctx.wait_for("answer", returns=annotation))

    return MemoryRun(durable(function, name=f"waits-{uuid4()}").prepare())


@pytest.mark.parametrize(
    "annotation",
    [Approved | dict, list[date] | list[str], Row | dict[str, date], dict[int, int] | Row],
)
def test_a_wait_refuses_a_union_that_its_payload_cannot_decide(annotation):
    with pytest.raises(BatonError, match="the wait for answer cannot tell"):
        waiting_for(annotation).result()


def test_a_wait_takes_a_union_of_typed_dicts():
    run = waiting_for(Row | Tagged)

    run.signal("answer", {"kind": "tagged", "id": 1})

    assert run.result() == "{'kind': 'tagged', 'id': 1}"


@pytest.mark.parametrize(
    ("annotation", "value", "place"),
    [
        (Session, Session(token="t"), "Session.token"),
        (Price, Price(cents=2), "input.value.cents"),
        (dict[str | date, int], {date(2026, 1, 1): 1}, "input.value"),
        (dict[str, int], {1: 1, "1": 2}, "input.value"),
    ],
)
def test_refuses_by_name(annotation, value, place):
    with pytest.raises(BatonError, match=place):
        sent(annotation, value)


@pytest.mark.parametrize("annotation", [list[Approved | Declined], Iterable[Approved | Declined]])
def test_the_members_of_an_iterator_keep_their_classes(annotation):
    assert list(read(annotation, sent(annotation, iter([Declined("")])))) == [Declined("")]


@pytest.mark.parametrize("bad", ["x", object()])
def test_an_iterator_with_a_bad_member_is_not_sent_without_it(bad):
    with pytest.raises(BatonError):
        sent(list[int], iter([1, bad, 3]))


def test_the_result_of_a_job_omits_an_excluded_field():
    result = Signature(echo_of(Session)).result

    text = result.encode_result(Session(token="t"), is_exact=True)

    assert result.load("result", text) == Session()


def test_a_job_succeeds_with_a_result_that_its_validator_cannot_read():
    result = Signature(echo_of(Words)).result

    assert result.encode_result(iter(["a"]), is_exact=False) == b'["a"]'


@pytest.mark.parametrize(
    ("annotation", "value"),
    [
        (Closed, Closed()),
        (Annotated[Shut | Closed, Field(discriminator="kind")], Closed()),
        (Shut | Closed, Shut()),
        (Open, Open()),
        (Counts, Counts()),
    ],
)
def test_a_worker_that_knows_no_marks_reads_a_model_with_unset_fields(annotation, value):
    texts = [json.dumps(sent(annotation, value, level)["value"]) for level in ("omit", "omit none")]
    texts.append(Signature(echo_of(annotation)).result.encode_result(value, is_exact=False))

    for text in (*texts, result_type(annotation).encode(value)):
        assert TypeAdapter(annotation).validate_json(text).model_dump() == value.model_dump()


def test_a_message_that_forbids_marks_gets_one_only_beside_a_twin():
    assert with_classes(Shut(kind="shut")) == {"kind": "shut"}
    assert with_classes(Draft(title="a")) == {"title": "a"}
    assert MARK in with_classes(Post(id=1, title="a"))


def test_a_secret_keeps_its_reference():
    key = secret("key")

    assert sent(Patch, Patch(name=key))["value"]["name"] == key
    assert sent(dict[str, str | bytes], {"a": f"Bearer {key}"})["value"]["a"] == f"Bearer {key}"


def test_names_the_unset_fields_that_arrive_as_set(caplog):
    assert read(Closed, sent(Closed, Closed())).model_fields_set == {"kind", "id"}
    assert [one.message.split()[0] for one in caplog.records] == ["Closed.id"]


def test_the_key_of_a_limit_on_the_server_finds_a_default():
    call = task(echo_of(Closed), name="closed").prepare(Closed(id=ID))

    assert call.input["value"]["count"] == 3


def test_the_key_of_a_limit_finds_a_default():
    input = sent(Closed, Closed(id=ID), "omit none")

    assert input["value"] == {"kind": "closed", "id": str(ID), "count": 3}


def test_a_subclass_that_the_reader_lacks_arrives_as_its_declared_base(caplog):
    @dataclass
    class Fraud(Declined):
        score: int

    text = to_json("input", sent(Approved | Declined, Fraud("no", 9))).replace(b"Fraud", b"Absent")

    assert read(Approved | Declined, read_marked(text)) == Declined("no")
    assert "Absent is unknown here" in caplog.text


def test_a_subclass_may_be_defined_again():
    def mail():
        class Local(Mail):
            pass

        return Local(to="a")

    _, newest = mail(), mail()

    assert read(Mail, sent(Mail, newest)) == newest


def test_a_run_keeps_a_key_with_the_name_of_the_mark():
    @durable
    async def prices(ctx, given: dict[str, Decimal]) -> list[str]:
        return list(given)

    assert MemoryRun(prices.prepare({"$batonq": Decimal(1)})).result() == ["$batonq"]


def test_a_decorator_supplies_a_parameter(baton_eager):
    def with_connection(function):
        @functools.wraps(function)
        def wrapper(*args, **kwargs):
            return function(*args, db="connection", **kwargs)

        return wrapper

    @task
    @with_connection
    def load(id: int, db: sqlite3.Connection, limit: int = 1) -> str:
        return f"{id} {db} {limit}"

    assert load.enqueue(7, limit=2).result() == "7 connection 2"


def test_a_decorator_supplies_the_first_parameter_of_a_function_with_args(baton_eager):
    def load(db: sqlite3.Connection, table: str, *ids: int) -> str:
        return f"{db} {table} {ids}"

    wrapper = functools.wraps(load)(lambda *args, **kwargs: load("connection", *args, **kwargs))

    assert task(wrapper).enqueue("users", 1, 2).result() == "connection users (1, 2)"


def test_a_type_for_type_checkers_counts_as_none(baton_eager):
    @task
    def total(amounts: "Amounts") -> "Amounts":  # noqa: F821
        return [sum(amounts)]

    assert total.enqueue([1, 2]).result() == [3]
    with pytest.raises(BatonError, match=r"input\.amounts.*Amounts"):
        total.enqueue([Decimal(1)])


def test_a_result_for_any_reader_cannot_be_a_subclass():
    class Account(BaseModel):
        name: str

    class Stored(Account):
        password_hash: str

    result = Signature(echo_of(Account)).result

    with pytest.raises(BatonError, match=r"result \(Stored\)"):
        result.encode_result(Stored(name="ada", password_hash="x"), is_exact=False)


class Meeting(Patch):
    at: datetime


NOON = datetime(2030, 3, 30, 12, tzinfo=ZoneInfo("Europe/Berlin"))


@pytest.mark.parametrize(
    ("kind", "value", "place"),
    [
        (datetime, NOON, "result"),
        (list[datetime | str], [NOON], "result[0]"),
        (dict[datetime, int], {NOON: 1}, "result"),
        (Meeting, Meeting(at=NOON), "result.at"),
    ],
)
def test_a_lost_time_zone_is_refused_by_name(kind, value, place):
    with pytest.raises(BatonError, match=re.escape(f"{place} arrives with a fixed offset")):
        result_type(kind).encode(value)


def test_utc_and_a_zone_that_a_validator_restores_lose_nothing():
    local = result_type(Annotated[datetime, AfterValidator(lambda at: at.astimezone(NOON.tzinfo))])

    assert local.decode(local.encode(NOON)).tzinfo == NOON.tzinfo
    assert result_type(datetime).encode(NOON.astimezone(ZoneInfo("UTC"))).endswith(b'11:00:00Z"')
