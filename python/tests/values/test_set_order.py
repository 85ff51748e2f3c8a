"""Idempotency keys depend on JSON, so a set must have the same JSON in every process."""

import os
import subprocess
import sys
from collections.abc import Iterable
from dataclasses import dataclass
from datetime import date

from pydantic import BaseModel, Field, RootModel

from batonq.json_text import to_json
from batonq.typed.messages import with_classes
from batonq.typed.shape import shape_of

IDS = set("abcdefgh")


class Payout(BaseModel, frozen=True):
    ids: frozenset[str] = Field(alias="accountIds")
    note: str = ""


@dataclass
class Batch:
    groups: dict[int, set[frozenset[str]]]


def texts():
    payout = Payout(accountIds=IDS)
    batch = Batch({1: {frozenset(IDS - {one}) for one in IDS}})
    for annotation, value in [
        (set[str], IDS),
        (set[bytes], {one.encode() + b"\xff" for one in IDS}),
        (set[str | date], {*IDS, "2027-01-01", date(2027, 1, 1), date(2027, 1, 2)}),
        (set[tuple[str, str] | frozenset[str]], {("z", "a"), frozenset(IDS), ("y", "b")}),
        (set[Payout], {Payout(accountIds=IDS - {one}) for one in IDS}),
        (RootModel[set[str]], RootModel[set[str]](IDS)),
        (Payout, payout),
        (Batch, batch),
    ]:
        text = shape_of(annotation).encode("input", value, "mark")
        assert shape_of(annotation).load("input", text) == value
        yield text
    for annotation in (list[str], tuple[str, ...], Iterable[str], frozenset[str]):
        yield shape_of(dict[str, annotation]).encode("input", {"ids": IDS})
    for value in (IDS, {"ids": [frozenset(IDS)]}, payout, batch):
        yield to_json("input", value)
        yield to_json("payload", with_classes(value))


def test_a_set_has_the_same_json_under_every_hash_seed():
    one, other = (
        subprocess.check_output(
            [sys.executable, __file__], env={**os.environ, "PYTHONHASHSEED": seed}, text=True
        ).splitlines()
        for seed in "12"
    )

    assert [line for line, same in zip(one, other, strict=True) if line != same] == []


if __name__ == "__main__":
    print(*texts(), sep="\n")
