"""What pauses a run, what a raise stops, and how many functions a worker runs."""

import asyncio
import shutil
import subprocess
import sys
import threading
from contextlib import suppress

import pytest

from batonq import BatonError, Fatal, Worker, current_job, current_step, durable, task

ORDERS = """
from batonq import durable

@durable
async def order(ctx):
    pass
"""


@pytest.fixture
def project(tmp_path):
    root = tmp_path / "project"
    (root / "shop").mkdir(parents=True)
    for name, text in {"__init__": "", "orders": ORDERS, "prices": "RATE = 1"}.items():
        (root / "shop" / f"{name}.py").write_text(text)
    return root


def version_in(root, given=None):
    """As a new process computes it."""
    program = f"""if True:
        from batonq.worker.code_version import code_version
        from shop.orders import order
        print(code_version(order.function, {given!r}))"""
    return subprocess.check_output([sys.executable, "-c", program], cwd=root, text=True).strip()


def test_the_code_version_changes_only_with_sources_and_lock_files(project, monkeypatch):
    monkeypatch.delenv("BATON_CODE_VERSION", raising=False)
    first = version_in(project)
    root = shutil.copytree(project, project.with_name("moved"))
    for name in ("worker.log", ".cache/a.py", "env/pyvenv.cfg", "env/b.py"):
        (root / name).parent.mkdir(exist_ok=True)
        (root / name).write_text("")
    assert version_in(root) == first

    versions = {first}
    for name in ("shop/prices.py", "uv.lock"):
        (root / name).write_text("RATE = 2")
        versions.add(version_in(root))
    assert len(versions) == 3


def test_the_option_wins_over_the_environment_and_that_over_the_sources(project, monkeypatch):
    monkeypatch.setenv("BATON_CODE_VERSION", "commit")

    assert [version_in(project), version_in(project, "own")] == ["commit", "own"]


@pytest.mark.parametrize("given", ["", "a" * 129, "a\nb"])
def test_a_wrong_code_version_is_refused(given):
    @durable
    async def order(ctx):
        pass

    with pytest.raises(BatonError, match="code_version"):
        Worker([order], code_version=given)


@pytest.fixture
def deployed(runs):
    """Starts a run in version 1, and continues it in a worker whose function raises."""

    def deploy(version):
        refunds, fields = [], {}

        @durable
        async def order(ctx):
            await ctx.step("charge", lambda: "receipt", compensate=refunds.append)
            await ctx.wait_for("go")
            return fields["total"]

        with Worker([order], code_version="1"):
            run = order.start()
            runs.suspended(run, "signal:go")
        with Worker([order], code_version=version):
            run.signal("go")
            view = runs.until(run, lambda it: it.state != "running" or it.activity == "paused")
        return order, run, view, refunds, fields

    return deploy


def test_a_bug_after_a_restart_fails_the_run_with_its_own_code(deployed):
    _, _, view, refunds, _ = deployed("1")

    assert (view.state, view.error.code, refunds) == ("failed", "KeyError", ["receipt"])


def test_a_bug_after_a_deployment_pauses_the_run_until_the_next(baton, deployed):
    order, run, view, refunds, fields = deployed("2")
    assert view.activity == "paused"

    fields["total"] = 7
    baton.worker([order], code_version="3")

    assert (run.result(120), refunds) == (7, [])


def test_a_pinned_run_waits_for_its_code_version(runs):
    def deployment(version):
        @durable(pin=True)
        async def pinned(ctx):
            first = await ctx.step("charge", lambda: version)
            await ctx.wait_for("go")
            return [first, await ctx.step("ship", lambda: version)]

        return pinned

    old = deployment("1")
    with Worker([old], code_version="1"):
        run = old.start()
        runs.suspended(run, "signal:go")
    with Worker([deployment("2")], code_version="2"):
        run.signal("go")
        view = runs.until(run, lambda it: it.warnings)
        assert (view.pinned_version, view.code_versions) == ("1", ["1"])
        with Worker([old], code_version="1"):
            assert run.result(120) == ["1", "1"]


def test_a_raise_lets_open_work_finish(runs):
    done, begun, released = [], threading.Semaphore(0), threading.Event()

    def send(kind: str) -> None:
        own = current_step() if kind == "step" else current_job()
        begun.release()
        while not released.wait(0.01):
            own.raise_if_stopped()
        own.raise_if_stopped()
        done.append(kind)

    def decline():
        assert begun.acquire(timeout=60) and begun.acquire(timeout=60)
        raise Fatal("no funds", code="declined")

    mail = task(send)

    async def order(ctx):
        async def branch():
            await ctx.step("step", send, "step")
            await ctx.step("later", done.append, "later")

        call = ctx.call("call", mail.prepare("call"))
        await asyncio.gather(branch(), call, ctx.step("charge", decline))

    run = runs.start(order, beside=[mail])
    runs.until(run, lambda view: any(one.state == "failed" for one in view.steps))
    # Long enough for a stop to arrive, if there were one.
    with suppress(BatonError):
        run.result(1)
    released.set()

    assert runs.end(run).error.code == "declined"
    assert sorted(done) == ["call", "step"]


def test_a_worker_with_slots_runs_no_more_functions_than_that(baton):
    holders, counts = set(), []

    def take(run: int) -> None:
        holders.add(run)
        counts.append(len(holders))

    @durable
    async def visit(ctx, run: int) -> None:
        await ctx.step("take", take, run)
        for step in range(3):
            await ctx.step(f"step {step}", lambda: None)
        await ctx.step("release", holders.remove, run)

    started = [visit.start(run) for run in range(130)]
    baton.worker([visit], slots=2, lease="2m")

    for run in started:
        run.result(120)
    assert max(counts) <= 2
