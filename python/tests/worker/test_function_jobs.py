import base64
import json
import threading
import time
from collections import Counter
from urllib.request import Request, urlopen

import pytest

from batonq import Client, Fatal, RunFailedError, current_step, durable


def test_lent_slots_never_run_more_steps_at_once_or_any_twice(baton):
    slots, calls = threading.Semaphore(2), []

    def work(run: int, step: int) -> None:
        assert slots.acquire(blocking=False)
        calls.append((run, step))
        # A slow step keeps others from getting their slots back in time.
        time.sleep(0.15 if (run % 40 > 37 and step == 2) else 0.001)
        slots.release()

    @durable
    async def five(ctx, run: int) -> int:
        for step in range(5):
            await ctx.step(f"step {step}", work, run, step, max_attempts=1)
        return run

    runs = [five.start(run) for run in range(130)]
    baton.worker([five], slots=2, prefetch="auto", lease="2m")

    assert [run.result(120) for run in runs] == list(range(130))
    assert sorted(calls) == [(run, step) for run in range(130) for step in range(5)]


@pytest.mark.parametrize("codec", [None, "k:" + base64.b64encode(bytes(32)).decode()])
def test_a_retry_continues_a_child_with_a_large_input(baton, codec):
    calls = Counter()
    value = {"text": "confidential" * 100_000, "odd": {"$baton": "encoded:k::AAAA"}}

    def count(name: str, given: dict) -> dict:
        calls[name] += 1
        current_step().stream("out").write(given["odd"])
        if name == "ship" and calls[name] == 1:
            raise Fatal("no parcel")
        return given

    @durable
    async def child(ctx, given: dict) -> dict:
        return await ctx.step("ship", count, "ship", await ctx.step("pay", count, "pay", given))

    @durable
    async def parent(ctx, given: dict) -> dict:
        return await ctx.call("child", child.prepare(await ctx.step("read", count, "read", given)))

    baton.worker([parent, child], codec=codec, lease="2m")
    run = parent.using(client=Client(codec=codec)).start(value)
    with pytest.raises(RunFailedError, match="no parcel"):
        run.result(120)

    url = f"{baton.url}/api/v1/runs/{run.id}"
    headers = {"baton-namespace": baton.namespace, "baton-values": "references"}
    urlopen(Request(f"{url}/retry", b"{}", {**headers, "content-type": "application/json"})).close()

    assert run.result(120) == value
    assert calls == {"read": 1, "pay": 1, "ship": 2}
    assert next(run.stream("out")).value == value["odd"]
    with urlopen(Request(url, headers=headers)) as stored:
        assert "confidential" not in json.dumps(json.load(stored))
