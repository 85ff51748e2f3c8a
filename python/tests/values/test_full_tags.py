"""A job whose tags leave no room for those of the SDK gets a plainer result, and says so."""

import pytest
from pydantic import BaseModel

from batonq import BatonError, task, v2, workflow
from batonq.testing import MemoryRun
from batonq.untidy import warn_once

TAGS = [f"t{index}" for index in range(16)]


class Patch(BaseModel):
    name: str | None = None


def patch() -> Patch:
    return Patch()


@pytest.fixture(autouse=True)
def warnings(monkeypatch):
    monkeypatch.delenv("BATON_STRICT", raising=False)
    warn_once.cache_clear()


@pytest.mark.parametrize(("count", "unset_sent"), [(15, set()), (16, {"name"})])
def test_the_original_defaults_run_the_job_and_warn(baton, caplog, count, unset_sent):
    made = task(patch)
    baton.worker([made])

    result = baton.client.enqueue(made, {}, tags=TAGS[:count]).result(60)

    assert result.model_fields_set == unset_sent
    assert ("at most 15 tags" in caplog.text) == (count == 16)


def test_the_current_defaults_refuse_the_job(baton):
    with pytest.raises(BatonError, match="at most 15 tags") as refusal:
        baton.client.enqueue(v2.task(patch), {}, tags=TAGS)

    assert refusal.value.code == "invalid_argument"


def test_a_workflow_needs_room_for_two_tags(caplog):
    made = task(patch)

    @workflow
    async def flow(ctx):
        await ctx.call("patch", made.using(tags=TAGS[:15]).prepare())

    MemoryRun(flow.prepare(), calls={made: patch}).result()

    assert "at most 14 tags" in caplog.text


def test_a_function_with_the_current_defaults_fails_before_the_call():
    made = task(patch)

    @v2.durable
    async def flow(ctx):
        await ctx.call("patch", made.using(tags=TAGS).prepare())

    with pytest.raises(BatonError, match="at most 15 tags"):
        MemoryRun(flow.prepare(), calls={made: patch}).result()
