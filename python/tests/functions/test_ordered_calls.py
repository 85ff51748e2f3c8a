import threading
from contextlib import suppress

from batonq import Fatal, StepFailed, durable, task


def test_a_caught_failure_frees_its_key_while_the_run_waits(baton):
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
            await ctx.call("fee", book, "fee")
        await ctx.wait_for("never")

    baton.worker([book, charges])
    baton.client.runs.start("charges", {})
    assert has_failed.wait(60)

    assert baton.client.enqueue("book", "stranger").result(60) == "stranger"
