"""`MemoryRun`, as its users see it."""

import asyncio
import itertools
from datetime import UTC, datetime

import pytest

from batonq import BatonError, Snooze, current_step, durable, task
from batonq.testing import MemoryRun


@task
def ship(item: str) -> str:
    raise AssertionError


def real(*_):
    raise AssertionError


@durable(timeout="30d")
async def order(ctx, item: str) -> tuple[str, datetime]:
    await ctx.step("charge", real, item, compensate=real)
    await ctx.approval("ok")
    await ctx.sleep("cooling off", "3d")
    return await ctx.call("ship", ship.prepare(item)), await ctx.now()


@pytest.fixture
def refunds():
    return []


@pytest.fixture
def run(refunds):
    return MemoryRun(
        order.prepare("tea"),
        steps={"charge": str.upper, "charge.compensate": refunds.append},
        calls={ship: lambda item: f"parcel of {item}"},
        now=datetime(2030, 1, 1, tzinfo=UTC),
    )


def test_a_run_goes_on_with_mocks_approvals_and_time(run):
    run.approve("ok")
    with pytest.raises(BatonError, match="waits for cooling off"):
        run.result()
    run.skip_time("7d")

    assert run.result() == ("parcel of tea", datetime(2030, 1, 4, tzinfo=UTC))


@pytest.mark.parametrize(
    ("act", "code"),
    [
        (lambda run: run.reject("ok"), "rejected"),
        (lambda run: run.cancel(), "run_cancelled"),
        (lambda run: run.skip_time("31d"), "run_timed_out"),
    ],
)
def test_a_run_that_does_not_succeed_is_compensated(run, refunds, act, code):
    act(run)

    assert (run.error.code, refunds, run.unresolved) == (code, ["TEA"], [])


def test_messages_streams_and_generations_also_in_an_asynchronous_test():
    @durable
    async def counter(ctx, total: int):
        message = await ctx.receive("add")
        await ctx.step("write", lambda: current_step().stream("out").write(total))
        await message.reply(total := total + message.payload)
        await ctx.publish("total", await ctx.ask("audit", "other run", "check", total))
        await ctx.continue_as_new(total)

    async def test():
        run = MemoryRun(counter.prepare(1), messages={"audit": lambda total: -total})
        return run.ask("add", 2), run.ask("add", 3), run.published("total"), run.chunks("out")

    assert asyncio.run(test()) == (3, 6, -6, [1, 3])


def test_a_limit_lets_steps_run_one_at_a_time():
    inside = []

    async def visit():
        inside.append(1)
        await asyncio.sleep(0)
        return inside.pop() + len(inside)

    @durable
    async def visits(ctx):
        return await asyncio.gather(*(ctx.step(n, visit, limits=[{"count": 1}]) for n in "abc"))

    assert MemoryRun(visits.prepare()).result() == [1, 1, 1]


def test_a_missing_or_misspelt_mock_is_refused():
    with pytest.raises(BatonError, match="charge has no mock, but chrage has"):
        MemoryRun(order.prepare("tea"), steps={"chrage": str})
    run = MemoryRun(order.prepare("tea"), steps={"charge": str})
    run.approve("ok")
    with pytest.raises(BatonError, match="calls ship, which has no mock"):
        run.skip_time("3d")


@pytest.mark.parametrize(
    "code", [lambda ctx, n: ctx.step(f"step {n}", int), lambda ctx, n: ctx.sleep("nap", n + 1)]
)
def test_a_function_that_is_not_deterministic_is_refused(code):
    numbers = itertools.count()

    @durable
    async def drifting(ctx):
        await code(ctx, next(numbers))

    with pytest.raises(BatonError, match="not deterministic"):
        MemoryRun(drifting.prepare())


def test_a_pinned_run_keeps_its_code_until_it_continues_as_new():
    def version(number):
        @durable(pin=True)
        async def order(ctx, seen: list[int]):
            seen = [*seen, await ctx.step(f"step {number}", lambda: number)]
            await ctx.wait_for("go")
            return seen if len(seen) == 2 else await ctx.continue_as_new(seen)

        return order

    run = MemoryRun(version(1).prepare([]))
    run.deploy(version(2))
    run.signal("go")
    run.signal("go")

    assert run.result() == [1, 2]


@durable
async def shipping(ctx):
    return await ctx.call("ship", ship.prepare("tea"))


def test_a_mock_whose_result_has_the_wrong_type_pauses_the_run():
    run = MemoryRun(shipping.prepare(), calls={ship: lambda item: 7})

    assert run.state == "paused" and "result of ship does not fit" in run.error.message


def test_a_mock_that_snoozes_fails_its_call_under_that_name():
    def snooze(item):
        raise Snooze("1h")

    run = MemoryRun(shipping.prepare(), calls={ship: snooze})

    assert (run.state, run.error.code) == ("failed", "Snooze")
