"""The forms of docs/values.md: what Python writes for other languages, and reads from them."""

import json
import re
from collections.abc import Generator, Iterable
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from typing import Annotated, Any
from zoneinfo import ZoneInfo

import pytest
from pydantic import AliasPath, Base64UrlBytes, BaseModel, BeforeValidator, Field, SecretBytes

from batonq import BatonError, current_job, durable, task
from batonq.functions.results import result_type
from batonq.json_text import to_json
from batonq.testing import MemoryRun
from batonq.typed.shape import shape_of
from batonq.warn_once import warn_once

from .test_cases import read, sent

JPEG, JPEG_BASE64 = bytes.fromhex("ffd8ffe000104a46"), "/9j/4AAQSkY="
NOON = datetime(2030, 3, 30, 12, tzinfo=ZoneInfo("Europe/Berlin"))


class Upload(BaseModel):
    data: bytes


class Binary(BaseModel, ser_json_bytes="base64", val_json_bytes="base64"):
    data: bytes


class Text(BaseModel, val_json_bytes="utf8"):
    data: bytes


class Hex(BaseModel, ser_json_bytes="hex", val_json_bytes="hex"):
    data: bytes


@dataclass
class File:
    data: bytes


@pytest.mark.parametrize("kind", [Upload, Binary, File])
@pytest.mark.parametrize(("data", "base64"), [(b"PAID", "UEFJRA=="), (JPEG, JPEG_BASE64)])
def test_bytes_in_a_class_are_standard_base64_and_come_back(kind, data, base64):
    value, shape = kind(data=data), shape_of(kind)

    input, result = sent(kind, value, "mark"), shape.encode_result(value, is_exact=False)

    assert input["value"]["data"] == json.loads(result)["data"] == base64
    assert read(kind, input) == shape.read("result", result) == value


class Token(BaseModel):
    data: Base64UrlBytes


class Hidden(BaseModel):
    data: SecretBytes


@pytest.mark.parametrize(
    ("value", "text"),
    [(Text(data=b"PAID"), "PAID"), (Hex(data=b"\xff"), "ff"), (Token(data=b"_9j_"), "_9j_")],
)
def test_bytes_keep_a_form_that_their_class_has_chosen(value, text):
    result = shape_of(type(value)).encode_result(value, is_exact=False)

    assert json.loads(result) == {"data": text}


class Nested(BaseModel):
    data: bytes = Field(validation_alias=AliasPath("files", 0))


@pytest.mark.parametrize("kind", [Hidden, Nested])
def test_secret_and_nested_bytes_do_not_take_base64_for_text(kind):
    given = {"data": "UEFJRA=="} if kind is Hidden else {"files": ["UEFJRA=="]}

    with pytest.raises(BatonError, match=r"data: cannot tell"):
        shape_of(kind).read("input", json.dumps(given).encode())


def test_a_decimal_refuses_a_number_that_it_would_round():
    shape = shape_of(dict[str, Decimal])

    assert shape.read("input", b'{"a":0.30000000000000004}')["a"] == Decimal("0.30000000000000004")
    with pytest.raises(BatonError, match=r"input.a: .* as a string"):
        shape.read("input", b'{"a":12345678901234567.89}')


def test_bytes_as_a_parameter_are_standard_base64():
    assert sent(bytes, JPEG) == {"value": JPEG_BASE64}


@pytest.mark.parametrize("value", [{"data": JPEG}, File(JPEG), Binary(data=JPEG)])
def test_bytes_without_an_annotation_are_standard_base64(value):
    assert json.loads(to_json("chunk", value)) == {"data": JPEG_BASE64}


@pytest.mark.parametrize("data", [b"PAID", JPEG])
def test_a_model_that_writes_text_is_refused_where_it_gets_no_mark(data):
    with pytest.raises(BatonError, match=r"Upload\.data .*ser_json_bytes"):
        to_json("input", Upload(data=data))


@pytest.mark.parametrize("base64", [JPEG_BASE64, "_9j_4AAQSkY="])
def test_both_alphabets_are_read(base64):
    assert read(bytes, {"value": base64}) == JPEG
    assert read(Binary, {"value": {"data": base64}}).data == JPEG
    assert read(File, {"value": {"data": base64}}).data == JPEG


def test_text_is_read_where_it_cannot_be_base64():
    assert read(Upload, {"value": {"data": "not paid"}}).data == b"not paid"
    assert read(Text, {"value": {"data": "PAID"}}).data == b"PAID"
    assert result_type(Upload).decode(b'{"data":"PAID"}').data == b"PAID"
    message = b'{"data":"PAID","$batonq":{"like":"shop:Upload"}}'
    assert result_type(Upload).decode(message, "signal").data == b"PAID"


@pytest.mark.parametrize(
    ("annotation", "given", "problem"),
    [
        (Upload, {"data": "UEFJRA=="}, "input.value.data: cannot tell"),
        (timedelta, 90_000_000_000, "input.value: an integer has no unit"),
        (list[timedelta | None], [None, 5], "input.value[1]: an integer has no unit"),
        (Iterable[float], [1, 2**53 + 1], "input.value[1]: a float would round"),
        (Generator[Upload, None, None], [{"data": "PAID"}], "input.value[0].data: cannot tell"),
        (float, 2**53 + 1, "input.value: a float would round"),
        (dict[str, float], {"id": 2**53 + 1}, "input.value.id: a float would round"),
    ],
)
def test_a_reader_refuses_what_it_would_misread(annotation, given, problem):
    with pytest.raises(BatonError, match=re.escape(problem)):
        read(annotation, {"value": given})


def test_a_reader_takes_numbers_whose_meaning_is_clear():
    nanoseconds = Annotated[timedelta, BeforeValidator(lambda n: timedelta(microseconds=n / 1e3))]

    assert read(nanoseconds, {"value": 90_000_000_000}) == timedelta(seconds=90)
    assert read(float, {"value": 12345678901234567000}) == 1.2345678901234567e19
    assert list(read(Iterable[timedelta], {"value": ["PT1S"]})) == [timedelta(seconds=1)]
    assert read(int | float, {"value": 2**53 + 1}) == 2**53 + 1


def test_a_sender_refuses_an_integer_that_a_float_would_round():
    with pytest.raises(BatonError, match=r"input\.value is an integer that a float would round"):
        sent(float, 2**53 + 1)


def test_a_run_pauses_at_a_signal_that_it_would_misread():
    @durable
    async def receive(ctx):
        await ctx.wait_for("file", returns=Upload)

    run = MemoryRun(receive.prepare())
    run.signal("file", {"data": "PAID"})

    assert run.state == "paused" and "cannot tell" in run.error.message


def test_nanoseconds_are_cut_with_a_warning(caplog):
    warn_once.cache_clear()

    at = read(datetime, {"value": "2030-01-01T00:00:00.123456789Z"})

    assert at == datetime(2030, 1, 1, microsecond=123_456, tzinfo=UTC)
    assert "has nanoseconds" in caplog.text


def test_a_time_zone_is_refused_without_an_annotation_too():
    with pytest.raises(BatonError, match=r"input\.at arrives with a fixed offset"):
        to_json("input", {"at": NOON})
    with pytest.raises(BatonError, match=r"payload\[0\] arrives with a fixed offset"):
        to_json("payload", [NOON])
    for name in ("progress", "chunk", "state last"):
        with pytest.raises(BatonError, match=f"{name} arrives with a fixed offset"):
            to_json(name, NOON)
    assert to_json("fields", NOON) == b'"2030-03-30T12:00:00+01:00"'


def test_untyped_keys_become_strings_unless_one_would_be_lost():
    assert to_json("payload", {1: (2, 3)}) == b'{"1":[2,3]}'
    with pytest.raises(BatonError, match='both become "1"'):
        to_json("payload", {"counts": {1: 2, "1": 3}})


CHANGING = [{0: 500}, {"pair": (1, 2)}, {1}, NOON, float("nan")]


@pytest.mark.parametrize("value", CHANGING)
def test_a_checkpoint_that_would_change_is_refused(baton_eager, value):
    @task
    def save() -> str:
        with pytest.raises(BatonError) as refusal:
            current_job().save_checkpoint(value)
        return refusal.value.message

    assert "checkpoint" in save.enqueue().result()


@pytest.mark.parametrize("value", CHANGING)
def test_an_untyped_result_that_would_change_is_refused(value):
    with pytest.raises(BatonError, match="result"):
        result_type(None).encode(value)
    with pytest.raises(BatonError, match=r"result|value"):
        shape_of(Any).encode_result(value, is_exact=True)
