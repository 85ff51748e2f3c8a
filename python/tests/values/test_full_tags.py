"""A job whose tags leave no room for that of the SDK is refused, or its result could change."""

import pytest
from pydantic import BaseModel

from batonq import BatonError, durable, task
from batonq.testing import MemoryRun

TAGS = [f"t{index}" for index in range(16)]


class Patch(BaseModel):
    name: str | None = None


def patch() -> Patch:
    return Patch()


def test_a_job_with_room_for_the_tag_gives_an_exact_result(baton):
    made = task(patch)
    baton.worker([made])

    result = baton.client.enqueue(made, {}, tags=TAGS[:15]).result(60)

    assert result.model_fields_set == set()


def test_a_job_without_room_is_refused(baton):
    with pytest.raises(BatonError, match="at most 15 tags") as refusal:
        baton.client.enqueue(task(patch), {}, tags=TAGS)

    assert refusal.value.code == "invalid_argument"


def test_a_function_fails_before_such_a_call():
    made = task(patch)

    @durable
    async def flow(ctx):
        await ctx.call("patch", made.using(tags=TAGS).prepare())

    with pytest.raises(BatonError, match="at most 15 tags"):
        MemoryRun(flow.prepare(), calls={made: patch}).result()
