import json
from pathlib import Path

import pytest

from batonq import Fatal, current_job, current_step, durable, task
from batonq.functions.core.step_keys import format_key, is_short_key

SHARED = json.loads((Path(__file__).parents[3] / "test/conformance/step-keys.json").read_bytes())


@pytest.mark.parametrize("case", SHARED["cases"], ids=lambda case: case["name"][:30])
def test_a_key_is_the_same_in_each_sdk(case):
    given = SHARED["prefix"], case["round"], case["name"]

    assert format_key(*given, may_be_short=False) == case["long"]
    assert format_key(*given, may_be_short=True) == case["short"]
    assert is_short_key(case["short"]) == (case["short"] != case["long"])


def test_steps_get_short_keys(baton):
    keys = []

    @task(name="resize")
    def resize() -> None:
        keys.append(current_job().idempotency_key)

    def note(*_: object) -> None:
        keys.append(current_step().idempotency_key)

    @durable(name="album")
    async def album(ctx, /):
        await ctx.sleep("first", 0.001)
        await ctx.step("写真", note, compensate=note)
        await ctx.call("Łódź", resize.prepare())
        raise Fatal("out of space")

    baton.worker([resize, album])
    run = baton.client.runs.start("album", {})

    with pytest.raises(Exception, match="out of space"):
        run.result(60)

    assert keys == [
        format_key(f"{run.id}:1", 0, "写真", may_be_short=True),
        format_key(f"{run.id}:1", 0, "Łódź", may_be_short=True),
        format_key(f"{run.id}:1", 0, "写真.compensate", may_be_short=True),
    ]
