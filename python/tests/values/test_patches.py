"""A closed model in a message, for readers with and without its class."""

from typing import Literal

import pytest
from pydantic import BaseModel, Field

from batonq import durable, task
from batonq.testing import MemoryRun


class Change(BaseModel, extra="forbid"):
    kind: Literal["change"] = "change"
    name: str
    email: str | None = None
    page_size: int = Field(20, alias="pageSize")
    time_zone: str = Field("UTC", alias="time-zone")


def received(returns, use):
    @durable
    async def profile(ctx):
        return use(await ctx.wait_for("change", returns=returns))

    run = MemoryRun(profile.prepare())
    run.signal("change", Change(name="Ada"))
    return run.result()


@pytest.mark.parametrize("returns", [None, dict])
def test_a_merge_erases_nothing_and_an_index_gives_the_default(returns):
    merged = received(returns, lambda patch: {"email": "ada@example.com", **patch})

    assert merged == {"email": "ada@example.com", "kind": "change", "name": "Ada"}
    assert received(returns, lambda patch: [patch["email"], patch["pageSize"]]) == [None, 20]


def test_a_reader_with_the_class_gets_the_model():
    assert received(Change, lambda one: [one.page_size, *one.model_fields_set]) == [20, "name"]


def test_a_function_can_pass_it_on(baton):
    @task
    def save_patch(typed: dict, untyped):
        return [typed, untyped]

    @durable
    async def pass_patch(ctx):
        patch = await ctx.wait_for("change")
        saved = await ctx.call("save", save_patch.prepare(patch, patch))
        return [*saved, await ctx.step("echo", lambda: patch), patch]

    baton.worker([save_patch, pass_patch])
    run = pass_patch.start()
    run.send("change", Change(name="Ada"))

    assert run.result(120) == [{"kind": "change", "name": "Ada"}] * 4
