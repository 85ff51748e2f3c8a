"""The laws of `@durable`, in memory."""

import asyncio
import sys
from contextlib import suppress
from functools import partial

import pytest

from batonq import BatonError, Cancelled, Fatal, StepFailed, UndoByKey, current_step, durable, task
from batonq.testing import MemoryRun


class Declined(Exception):
    pass


def raising(error):
    def code(*_):
        raise error

    return code


def names(run, state="succeeded"):
    return [step.name for step in run.steps if step.state == state]


def test_an_added_step_pauses_the_run_until_it_is_declared():
    effects = []

    def version(checks):
        @durable
        async def order(ctx):
            if checks(ctx):
                await ctx.step("fraud", effects.append, "fraud")
            await ctx.step("charge", effects.append, "charge")
            return await ctx.wait_for("go")

        return order

    run = MemoryRun(version(lambda ctx: False).prepare())
    run.deploy(version(lambda ctx: True))
    assert run.state == "paused"
    assert "charge    | fraud" in run.error.message and 'ctx.patched("fraud")' in run.error.message
    run.deploy(version(lambda ctx: ctx.patched("fraud")))
    run.signal("go", 7)

    assert (run.result(), effects) == (7, ["charge"])


def locking(effects, is_faulty):
    @durable
    async def order(ctx):
        await ctx.step("charge", int, compensate=lambda _: effects.append("refund"))
        lock = await ctx.step("lock", dict)
        try:
            await ctx.wait_for("go")
            if is_faulty:
                print(lock["owner"])
            await ctx.step("ship", effects.append, "ship")
        finally:
            await ctx.cleanup(lambda: ctx.step("unlock", effects.append, "unlock"))

    return order


def test_a_faulty_deployment_pauses_before_its_cleanup():
    effects = []
    run = MemoryRun(locking(effects, False).prepare())
    run.deploy(locking(effects, True))
    run.signal("go")
    assert (run.state, effects) == ("paused", [])
    run.deploy(locking(effects, False))

    assert (run.state, effects) == ("succeeded", ["ship", "unlock"])


def test_a_deployment_that_stalls_pauses_a_run_with_steps_to_undo():
    def version(wait):
        @durable
        async def order(ctx):
            await ctx.step("charge", int, compensate=print)
            await ctx.wait_for("go")
            await wait(ctx)

        return order

    run = MemoryRun(version(lambda ctx: ctx.now()).prepare())
    run.deploy(version(lambda ctx: asyncio.Event().wait()))
    run.signal("go")

    assert run.state == "paused" and "none of its steps" in run.error.message


def test_a_faulty_task_pauses_before_its_group_cancels_the_others():
    def version(fields):
        @durable
        async def order(ctx):
            async def read():
                return await ctx.wait_for("go"), fields["total"]

            await ctx.step("charge", int, compensate=print)
            async with asyncio.TaskGroup() as group:
                group.create_task(read())
                group.create_task(ctx.sleep("nap", "1h"))

        return order

    run = MemoryRun(version({"total": 1}).prepare())
    run.deploy(version({}))
    run.signal("go")

    assert (run.state, names(run, "waiting")) == ("paused", ["nap"])


def lost(*_):
    raise ConnectionError("no answer")


@pytest.mark.parametrize(
    ("error", "options", "attempts", "unresolved"),
    [
        (ConnectionError(), {}, 1, ["charge"]),
        (ConnectionError(), {"idempotent": True}, 11, ["charge"]),
        (Declined(), {"fatal": Declined}, 1, []),
        (Declined(), {"fatal": [KeyError, Declined]}, 1, []),
        (Declined(), {"fatal": lambda error: True}, 1, []),
        (Declined(), {"fatal": lambda error: error.missing}, 1, ["charge"]),
        (ConnectionError(), {"compensate": UndoByKey(lambda key: None)}, 1, ["charge"]),
        (ConnectionError(), {"compensate": UndoByKey(lambda key: {"settled": True})}, 1, []),
    ],
)
def test_declarations_settle_a_step_in_doubt(error, options, attempts, unresolved):
    calls = []

    @durable
    async def order(ctx):
        charge = lambda: calls.append(1) or raising(error)()  # noqa: E731
        await ctx.step("charge", charge, **{"compensate": print, **options})

    run = MemoryRun(order.prepare())

    assert run.error.code == type(error).__name__
    assert (len(calls), run.unresolved) == (attempts, unresolved)


def test_an_idempotent_step_runs_once_more_for_its_compensation():
    answers, refunds = [lost, lambda: "receipt"], []

    @durable
    async def order(ctx):
        options = {"compensate": refunds.append, "idempotent": True, "max_attempts": 1}
        await ctx.step("charge", lambda: answers.pop(0)(), **options)

    run = MemoryRun(order.prepare())

    assert (run.state, run.unresolved, refunds) == ("failed", [], ["receipt"])


def test_after_a_cancel_only_cleanup_starts_also_in_tasks_that_wait_for_no_step():
    effects = []

    @durable
    async def order(ctx):
        async def consume(name):
            try:
                await asyncio.Queue().get()
            finally:
                await ctx.cleanup(lambda: ctx.step(name, effects.append, name))

        _background = asyncio.create_task(consume("task"))  # noqa: RUF006
        with suppress(Cancelled):
            await ctx.wait_for("go")
        with suppress(Cancelled):
            await ctx.step("delete", effects.append, "delete")
        await consume("main")

    run = MemoryRun(order.prepare())
    run.cancel()

    assert (run.state, effects) == ("cancelled", ["main", "task"])


def test_a_cancelled_step_that_takes_effect_is_awaited_and_undone():
    effects = []

    async def charge():
        with suppress(asyncio.CancelledError):
            await asyncio.Event().wait()
        effects.append("charge")
        return "refund"

    @durable
    async def order(ctx):
        step = ctx.step("charge", charge, compensate=effects.append)
        await ctx.step("other", int)
        step.cancel()
        with suppress(asyncio.CancelledError):
            return await step
        await ctx.step("after", effects.append, "after")

    run = MemoryRun(order.prepare())

    assert (run.result(), effects) == (None, ["charge", "after", "refund"])
    assert "cancel:charge" in names(run)


async def by_race(ctx):
    return (await ctx.race("poll", {"x": ctx.wait_for("x"), "nap": ctx.sleep("nap", 1)})).value


async def by_cancel(ctx):
    waits = [ctx.wait_for("x"), ctx.sleep("nap", 1)]
    done, pending = await asyncio.wait(waits, return_when=asyncio.FIRST_COMPLETED)
    for wait in pending:
        wait.cancel()
    return done.pop().result()


async def by_cancelled_race(ctx):
    async def listen():
        return await ctx.wait_for("x")

    race = asyncio.create_task(ctx.race("poll", {"x": listen()}))
    race.add_done_callback(lambda _: nap.cancel())
    nap = ctx.sleep("nap", 1)
    nap.add_done_callback(lambda _: race.cancel())
    with suppress(asyncio.CancelledError):
        return (await race).value


@pytest.mark.parametrize("poll", [by_race, by_cancel, by_cancelled_race])
def test_a_wait_that_has_lost_takes_no_signal(poll):
    @durable
    async def order(ctx):
        return [await poll(ctx) for _ in range(4)]

    run = MemoryRun(order.prepare())
    run.skip_time(1)
    run.signal("x", 1)
    run.skip_time(1)
    run.signal("x", 2)

    assert run.result() == [None, 1, None, 2]


@pytest.mark.parametrize("act", [lambda run: run.signal("x"), lambda run: run.skip_time(1)])
def test_asyncio_wait_that_can_leave_a_signal_behind_fails_whichever_step_wins(act):
    @durable
    async def order(ctx):
        waits = [ctx.wait_for("x"), ctx.sleep("nap", 1)]
        await asyncio.wait(waits, return_when=asyncio.FIRST_COMPLETED)
        await ctx.step("next", int)

    run = MemoryRun(order.prepare())
    act(run)

    assert (run.state, "next" in names(run)) == ("failed", False)
    assert "signal:x would stay open" in run.error.message and "ctx.race" in run.error.message


def test_a_task_may_handle_a_failure_after_the_function_has_returned():
    @durable
    async def order(ctx):
        async def mail():
            with suppress(StepFailed):
                await ctx.step("mail", raising(Fatal("no")))

        _task = asyncio.create_task(mail())  # noqa: RUF006

    assert MemoryRun(order.prepare()).state == "succeeded"


async def forget_a_task(ctx):
    async def branch():
        await ctx.step("a", int)
        raise ValueError("forgotten")

    _task = asyncio.create_task(branch())  # noqa: RUF006


async def forget_a_gather(ctx):
    asyncio.gather(ctx.step("a", raising(Fatal("no"))))


async def outlive_a_gather(ctx):
    await forget_a_gather(ctx)
    await ctx.step("b", int)
    await ctx.step("c", int)


async def spin(ctx):
    while True:
        await asyncio.sleep(0)


async def use_a_loser(ctx):
    steps = {"a": ctx.step("a", int), "b": ctx.uuid()}
    await asyncio.wait(steps.values())
    await ctx.race("race", steps)
    await steps["a"]


@pytest.mark.parametrize(
    ("code", "advice"),
    [
        (forget_a_task, "forgotten"),
        (forget_a_gather, "Step a failed"),
        (outlive_a_gather, "Step a failed"),
        (lambda ctx: asyncio.wait([ctx.step("a", raising(Fatal("no")))]), "Step a failed"),
        (lambda ctx: asyncio.sleep(1), "Use ctx.sleep"),
        (lambda ctx: asyncio.Event().wait(), "none of its steps"),
        (lambda ctx: asyncio.gather(*asyncio.as_completed([spin(ctx)])), "random order"),
        (lambda ctx: asyncio.gather(ctx.step("a", int), ctx.step("a", int)), "its own name"),
        (lambda ctx: ctx.step("a", ctx.now, returns=str, max_attempts=1), "outside of steps"),
        (lambda ctx: ctx.race("r", {"a": asyncio.gather(ctx.now())}), "not a task"),
        (lambda ctx: ctx.step("a", int, fatal="Declined"), "fatal must be"),
        (lambda ctx: ctx.call("a", "task", idempotent=1), "idempotent must be"),
        (use_a_loser, "has lost its race"),
        (lambda ctx: sys.exit("exit"), "exit"),
    ],
)
def test_what_cannot_work_fails_the_run_with_advice(code, advice):
    @durable
    async def order(ctx):
        await code(ctx)

    run = MemoryRun(order.prepare())

    assert run.state == "failed" and advice in run.error.message


def test_is_replaying_is_false_only_the_first_time():
    seen = []

    @durable
    async def order(ctx):
        await ctx.step("a", int)
        seen.append(ctx.is_replaying)
        await ctx.wait_for("go")

    MemoryRun(order.prepare()).signal("go")

    assert seen == [False, True, True, True]


def old_path(ctx):
    return False


def patch(ctx):
    return ctx.patched("early")


def retired(ctx):
    return True


@pytest.mark.parametrize(
    ("codes", "state", "booked", "reason"),
    [
        ([patch, old_path], "paused", ["early"], 'removed=["(patch) early"]'),
        ([patch, retired], "succeeded", ["early"], ""),
        ([old_path, patch, retired], "paused", [], 'old path of ctx.patched("early")'),
        ([old_path, patch, old_path], "succeeded", ["late"], ""),
    ],
)
def test_code_that_ignores_a_patch_must_take_its_recorded_path(codes, state, booked, reason):
    book = []

    def version(is_early):
        @durable(removed=["(patch) early"] if is_early is retired else [])
        async def order(ctx):
            early = is_early(ctx)
            await ctx.step("open", lambda: early and book.append("early"))
            await ctx.wait_for("go")
            await ctx.step("close", lambda: early or book.append("late"))

        return order

    run = MemoryRun(version(codes[0]).prepare())
    for code in codes[1:]:
        run.deploy(version(code))
    run.signal("go")

    assert (run.state, book) == (state, booked)
    assert reason in (run.error.message if run.error else "")


def test_a_pause_after_a_rollback_names_the_whole_repair():
    def version(is_new, removed=()):
        @durable(removed=removed)
        async def billing(ctx):
            if is_new and ctx.patched("tax"):
                await ctx.step("tax", int)
            await ctx.step("charge", int)
            await ctx.wait_for("go")

        return billing

    run = MemoryRun(version(True).prepare())
    run.deploy(version(False))
    run.signal("go")

    assert run.error.message.endswith('removed=["tax", "(patch) tax"]')
    run.deploy(version(False, ["tax", "(patch) tax"]))
    assert run.state == "succeeded"


@pytest.mark.parametrize(("code", "is_advised"), [(int, True), (lost, False)])
def test_a_pause_suggests_removed_unless_the_code_raises(code, is_advised):
    @durable
    async def order(ctx):
        await ctx.step("charge", int)
        await ctx.wait_for("go")

    @durable(name="order")
    async def changed(ctx):
        code()

    run = MemoryRun(order.prepare())
    run.deploy(changed)

    assert (run.state, "removed=" in run.error.message) == ("paused", is_advised)


def test_a_refusal_after_a_lost_response_blocks_the_key():
    answers, blocked = [lost, raising(Declined())], []

    @durable
    async def order(ctx):
        undo = UndoByKey(lambda key: blocked.append(key) or {"settled": True})
        options = {"compensate": undo, "idempotent": True, "fatal": Declined}
        await ctx.step("charge", lambda: answers.pop(0)(), **options)

    run = MemoryRun(order.prepare())

    assert (run.state, run.unresolved, len(blocked)) == ("failed", [], 1)


@pytest.mark.parametrize(
    ("times_out", "unresolved"),
    [(True, ["charge"]), (False, [])],
)
def test_a_refusal_settles_no_attempt_that_has_timed_out(times_out, unresolved):
    async def charge():
        if current_step().attempt > 1 or current_step().name == "charge.recover":
            raise Fatal("no")
        await asyncio.Event().wait() if times_out else lost()

    @durable
    async def order(ctx):
        timeout = "50ms" if times_out else "1h"
        await ctx.step("charge", charge, compensate=print, idempotent=True, timeout=timeout)

    run = MemoryRun(order.prepare())

    assert (run.state, run.unresolved) == ("failed", unresolved)


async def is_declined(error):
    return True


class AsyncPredicate:
    async def __call__(self, error):
        return True


@pytest.mark.parametrize("fatal", [is_declined, partial(is_declined), AsyncPredicate()])
def test_an_async_predicate_of_fatal_errors_is_refused(fatal):
    with pytest.raises(BatonError, match="synchronous function"):
        task(fatal=fatal)(lost)


@pytest.mark.parametrize(
    ("first", "then", "changes", "state", "expected"),
    [
        ("pay=fee go pay=rent", "go pay=rent", {"removed": ["pay"]}, "paused", "fee"),
        ("pay=fee go pay=rent", "pay=fee go", {"removed": ["pay"]}, "succeeded", "fee"),
        ("pay=fee pay=rent go", "pay=rent go", {"removed": ["pay"]}, "paused", "fee rent"),
        ("pay=fee go pay=rent", "go pay=rent", {}, "paused", "fee"),
        ("pay=fee x=x pay=rent go", "x=x pay=rent go", {}, "paused", "fee x rent"),
        ("pay=fee go pay=rent", "x=fee go pay=rent", {"renamed": {"pay": "x"}}, "paused", "fee"),
    ],
)
def test_a_record_passes_to_no_other_step_of_its_name(first, then, changes, state, expected):
    paid = []

    def version(script, **declared):
        @durable(**declared)
        async def order(ctx):
            for name, _, what in (word.partition("=") for word in script.split()):
                await (ctx.step(name, paid.append, what) if what else ctx.wait_for(name))

        return order

    run = MemoryRun(version(first).prepare())
    run.deploy(version(then, **changes))
    run.signal("go")

    assert (run.state, paid) == (state, expected.split())
