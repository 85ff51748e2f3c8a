"""test/upgrade has real runs of the older form. These are the histories that it does not make."""

import asyncio
from typing import Annotated

import pytest
from pydantic import AfterValidator

from batonq import durable
from batonq.check import _check_run
from batonq.functions.core.adoption import NOT_ADOPTED
from batonq.functions.core.history import History
from batonq.gen.wire import StepRecord

CHARGE = {"name": "charge", "kind": "step", "state": "succeeded", "rules": "lenient"}
WAIT = {"name": "signal:go", "kind": "signal", "target": "go", "state": "waiting", "after": 1}
STOP = {"name": "(stop)", "kind": "stop", "state": "succeeded"}
MARKER = {"kind": "step", "state": "succeeded", "output": b"true"}
RUNNING = {**CHARGE, "state": "running", "attempts": 1, "is_undoable": True}
RECEIVED = {**WAIT, "state": "succeeded", "arrival": 7}


async def order(ctx):
    await ctx.step("charge", lambda: None)
    await ctx.wait_for("go")


async def undoable(ctx):
    await ctx.step("charge", int, compensate=print)


async def idempotent(ctx):
    await ctx.step("charge", int, compensate=print, idempotent=True)


async def racing(ctx):
    await ctx.step("charge", lambda: None)
    waits = [ctx.wait_for("go"), ctx.sleep("nap", "1d")]
    await asyncio.wait(waits, return_when=asyncio.FIRST_COMPLETED)
    await ctx.step("remind", int)


async def stricter(ctx, currency: str):
    await order(ctx)


def mismatch_of(code, records, input=None):
    history = History()
    for number, fields in enumerate(records, 1):
        history.add(StepRecord(number=number, **fields))
    run = {"id": "r", "generation": 1, "input": input or {}}
    return _check_run(durable(code), run, history).mismatch


@pytest.mark.parametrize(
    ("code", "records"), [(order, [CHARGE, WAIT, STOP]), (idempotent, [RUNNING])]
)
def test_a_stored_run_goes_on(code, records):
    assert mismatch_of(code, records) is None


@pytest.mark.parametrize(
    ("cause", "code", "records"),
    [
        ("clean up", order, [CHARGE, STOP, {**WAIT, "after": 2}]),
        ("changed code", order, [{**CHARGE, "is_added": True}]),
        ("changed code", order, [CHARGE, {**MARKER, "name": "(removed) mail"}]),
        ("passed a signal", order, [CHARGE, RECEIVED, {**RECEIVED, "name": "signal:go~2"}]),
        ("another attempt", undoable, [RUNNING]),
        (
            "ctx.race",
            racing,
            [CHARGE, WAIT, {**MARKER, "name": "nap", "kind": "sleep", "after": 1}],
        ),
        ("input", stricter, [CHARGE]),
    ],
)
def test_a_stored_run_pauses(cause, code, records):
    reason = mismatch_of(code, records)

    assert reason.startswith(NOT_ADOPTED) and cause in reason.removeprefix(NOT_ADOPTED)


def test_a_stored_run_gets_the_input_that_its_validator_has_once_accepted():
    seen = []

    def expired(_):
        raise ValueError("it has expired")

    async def coupon(ctx, code: Annotated[str, AfterValidator(expired)]):
        seen.append(code)
        await order(ctx)

    output = b'{"$class":"(fallback)","of":{"code":"SAVE"}}'
    records = [CHARGE, {**MARKER, "name": "(input)", "output": output}]

    assert (mismatch_of(coupon, records, {"code": "save"}), seen) == (None, ["SAVE"])
