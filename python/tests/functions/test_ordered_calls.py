import threading
from contextlib import suppress

import pytest

from batonq import Fatal, StepFailed, durable, task


def test_a_caught_failure_can_free_its_key_while_the_run_waits(baton):
    has_failed = threading.Event()

    @task(limits=[{"ordered": True}])
    def book(entry: str, /) -> str:
        if entry == "fee":
            has_failed.set()
            raise Fatal("no funds")
        return entry

    @durable(name="charges")
    async def charges(ctx, /):
        with suppress(StepFailed):
            await ctx.call("fee", book, "fee", key_on_failure="release")
        await ctx.wait_for("never")

    baton.worker([book, charges])
    baton.client.runs.start("charges", {})
    assert has_failed.wait(60)

    assert baton.client.enqueue("book", "stranger").result(60) == "stranger"


def an_account(booked: list[str], has_failed: threading.Event):
    """The entry "fee" fails at its first attempt."""

    @task(name="book", limits=[{"ordered": True}])
    def book(entry: str, /) -> None:
        if entry == "fee" and not has_failed.is_set():
            has_failed.set()
            raise Fatal("no funds")
        booked.append(entry)

    return book


def test_a_caught_failure_with_release_frees_its_key_during_further_work(baton):
    booked, has_failed = [], threading.Event()
    book = an_account(booked, has_failed)

    @durable(name="charges")
    async def charges(ctx, /):
        with suppress(StepFailed):
            await ctx.call("fee", book, "fee", key_on_failure="release")
        await ctx.call("later", "no-worker-has-this")

    baton.worker([book, charges])
    baton.client.runs.start("charges", {})
    assert has_failed.wait(60)

    baton.client.enqueue("book", "stranger").result(60)

    assert booked == ["stranger"]


@pytest.mark.parametrize("declared", ["keep", None])
def test_a_key_waits_for_a_run_that_tries_again(baton, declared):
    booked, has_failed = [], threading.Event()
    book = an_account(booked, has_failed)

    @durable(name="charges")
    async def charges(ctx, /):
        try:
            await ctx.call("fee", book, "fee", key_on_failure=declared)
        except StepFailed:
            await ctx.sleep("rest", 0.5)
            await ctx.call("fee", book, "fee")

    baton.worker([book, charges])
    baton.client.runs.start("charges", {})
    assert has_failed.wait(60)

    baton.client.enqueue("book", "stranger").result(60)

    assert booked == ["fee", "stranger"]
