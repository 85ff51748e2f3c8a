"""`@durable` on a real server: the options of workers, and `batonq workflows check`."""

import asyncio
import base64
import subprocess
import sys
import threading
from contextlib import asynccontextmanager, suppress
from decimal import Decimal

import pytest

from batonq import Client, JobFailedError, Worker, durable, task
from batonq.check import check_runs

CODEC = "k:" + base64.b64encode(bytes(32)).decode()
SHOP = """
from decimal import Decimal
from batonq import durable

@durable
async def order(ctx, amount: Decimal):
    await ctx.step(STEP, lambda: 1 / 0 if CHECKS else str(amount + 1), returns=Decimal)
    await ctx.wait_for("go")
"""


def test_middleware_sees_each_attempt_and_cannot_hide_its_outcome(baton, runs):
    seen = []

    @asynccontextmanager
    async def around(step):
        seen.append((step.workflow, step.name, step.attempt))
        with suppress(KeyError):
            yield
        if step.name == "hold":
            raise OSError("the metrics are down")

    @durable
    async def order(ctx, amount: Decimal):
        await ctx.step("hold", str, amount, compensate=print)
        await ctx.step("charge", {}.pop, "card", compensate=print)

    baton.worker([order], around_step=around, fatal=LookupError)
    end = runs.end(order.start(Decimal(1)))

    assert (end.error.code, end.unresolved) == ("KeyError", [])
    assert seen == [("order", name, 1) for name in ("hold", "charge", "hold.compensate")]


def test_an_unresolved_step_says_what_would_have_settled_it(baton, runs):
    @durable
    async def order(ctx):
        await ctx.step("charge", {}.pop, "card", compensate=print)

    baton.worker([order])

    assert "declare it in fatal" in runs.end(order.start()).unresolved[0].advice


@task(fatal=KeyError)
def declared() -> None:
    raise KeyError


@task(isolate=True)
def isolated() -> None:
    raise OSError


def test_a_fatal_error_of_a_task_or_worker_gets_no_retry(baton):
    baton.worker([declared, isolated], fatal=OSError)

    for job in [one.using(retry={"base": "1h"}).enqueue() for one in (declared, isolated)]:
        with pytest.raises(JobFailedError):
            job.result(120)


def test_check_fails_for_code_that_would_pause_a_run_and_runs_no_step(runs, tmp_path, monkeypatch):
    def check(step):
        (tmp_path / "shop.py").write_text(f"{SHOP}\nSTEP, CHECKS = {step!r}, True")
        command = [sys.executable, "-B", "-m", "batonq", "workflows", "check", "shop.py"]
        done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, timeout=120)
        return done.returncode, done.stdout + done.stderr

    monkeypatch.setenv("BATON_CODEC_KEYS", CODEC)
    exec(SHOP, shop := {"__name__": __name__, "STEP": "charge", "CHECKS": False})
    with Worker([shop["order"]]):
        run = shop["order"].using(client=Client()).start(Decimal("31337.5"))
        runs.suspended(run, "signal:go")

    assert check("charge") == (0, "The code fits 1 unfinished run.\n")
    code, text = check("payment")
    assert code == 1 and f"order {run.id}: The code starts payment before" in text


def test_check_shows_the_changes_of_tasks_and_fails_for_a_rename(baton, tmp_path):
    def code(name, attempts):
        return f"import batonq\n@batonq.task(on='placed', max_attempts={attempts})\ndef {name}(): 0"

    def check(text, *flags):
        (tmp_path / "shop.py").write_text(text)
        command = [sys.executable, "-B", "-m", "batonq", "workflows", "check", "shop.py", *flags]
        done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, timeout=120)
        return done.returncode, done.stdout + done.stderr

    exec(code("send", 1), shop := {"__name__": __name__})
    with Worker([shop["send"]], source="shop", version="2"):
        status, text = check(code("send", 2), "--source-version", "1")
        assert status == 0 and "maxAttempts: 1 -> 2" in text and "is older" in text
        status, text = check(code("ship", 1), "--source", "shop")
        assert status == 1 and "If that is a rename" in text, text
        status, text = check(code("ship", 1), "--source", "shop", "--prune")
        assert status == 0 and 'removed: task "send"' in text


def test_check_reports_jobs_that_a_changed_queue_or_schema_would_harm(baton, tmp_path):
    def code(queue, fields):
        return f"from batonq import task\n@task(queue={queue!r})\ndef send({fields}): 0"

    def check(text, *flags):
        (tmp_path / "shop.py").write_text(text)
        command = [sys.executable, "-B", "-m", "batonq", "workflows", "check", "shop.py", *flags]
        done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, timeout=120)
        return done.returncode, done.stdout + done.stderr

    exec(code("mail", "to: str"), shop := {"__name__": __name__})
    with Worker([shop["send"]]):
        shop["send"].using(client=Client(), delay="1h").enqueue("a")

    status, text = check(code("email", "to: str, locale: str"))
    assert status == 1
    assert "danger: The new workers would not take" in text
    assert "danger: The new input schema" in text
    status, text = check(code("email", "to: str"), "--queues", "mail,email")
    assert status == 0 and "strand" not in text


def test_check_replays_with_the_input_of_its_own_template(baton):
    def version(template):
        @durable(on={"event": "placed", "input": {"step": template}})
        async def mapped(ctx, step: str):
            await ctx.step(step, lambda: 1)
            await ctx.step("next", recorded.set)
            await ctx.wait_for("go")

        return mapped

    recorded = threading.Event()
    with Worker([version("${payload.a}")]):
        Client().emit("placed", {"a": "book", "same": "book", "other": "ship"})
        assert recorded.wait(60)

    same, other = (check_runs([version(f"${{payload.{one}}}")])[0] for one in ("same", "other"))
    assert same.mismatch is None and "ship" in other.mismatch


def test_check_leaves_out_pinned_runs(baton, runs):
    def version(step):
        @durable(pin=True)
        async def order(ctx):
            await ctx.step(step, int)
            await ctx.wait_for("go")

        return order

    baton.worker([version("charge")], code_version="1")
    runs.suspended(version("charge").start(), "signal:go")

    assert check_runs([version("payment")]) == []


def test_a_worker_wakes_the_runs_that_wait_in_a_removed_step(baton, runs):
    @durable
    async def order(ctx):
        await ctx.approval("review 7")

    @durable(name="order", removed=["review *"])
    async def changed(ctx):
        return "shipped"

    worker = baton.worker([order])
    runs.suspended(run := order.start(), "review 7")
    worker.stop()
    baton.worker([changed])

    assert run.result(20) == "shipped"


def test_a_wait_for_a_signal_that_a_loser_has_read_gives_a_warning(baton, runs):
    @durable
    async def order(ctx):
        async def both():
            await asyncio.gather(ctx.wait_for("paid"), ctx.wait_for("packed"))

        await ctx.race("ready", {"both": both(), "late": ctx.wait_for("late")})
        await ctx.wait_for("paid", timeout="1ms", on_timeout=None)

    baton.worker([order])
    runs.suspended(run := order.start(), "signal:paid")
    run.signal("paid")
    run.signal("late")

    [warning] = runs.end(run).warnings
    assert "signal:paid was read by a function that then lost the race ready" in warning


def test_an_added_compensation_is_reported_by_a_check_and_runs(baton, runs):
    undone = []

    def version(**options):
        @durable
        async def order(ctx):
            await ctx.step("hold", lambda: "seat", **options)
            await ctx.wait_for("go")

        return order

    old, new = version(), version(compensate=undone.append)
    with Worker([old]):
        run = old.start()
        runs.suspended(run, "signal:go")
    [check] = check_runs([new])
    with Worker([new]):
        run.cancel()
        runs.end(run)

    assert "adds compensate to the recorded step hold" in check.warnings[0]
    assert undone == ["seat"]


def test_a_shared_semaphore_strands_no_run(baton, runs):
    gate = asyncio.Semaphore(1)

    @durable
    async def order(ctx):
        async def item(name):
            async with gate:
                await ctx.sleep(name, "10ms")

        await asyncio.gather(item("a"), item("b"))

    baton.worker([order])
    started = [order.start() for _ in range(4)]

    assert all("inside the function" in runs.end(run).error.message for run in started)


def test_an_earlier_generation_can_be_read(baton, runs):
    @durable
    async def billing(ctx, month: int):
        await ctx.step("charge", str, month)
        if month == 1:
            await ctx.continue_as_new(2)

    baton.worker([billing])
    run = billing.start(1)
    current = runs.end(run)

    first = run.get(generation=1)
    assert (current.generation, current.oldest_generation) == (2, 1)
    assert (first.generation, first.current_generation) == (1, 2)
    assert (first.steps[1].name, first.steps[1].output) == ("charge", "1")
