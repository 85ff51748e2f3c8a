"""Erasure, and the deletion of runs and app events."""

import pytest

from batonq import BatonError, WorkflowContext, durable, task


def test_an_erasure_follows_what_handlers_and_steps_have_started(baton):
    client, ids = baton.client, []

    @task()
    def mail(address: str) -> None: ...

    @task()
    def sign_up(address: str) -> None:
        ids.append(mail.using(idempotency_key="own").enqueue(address).id)
        client.emit("signed.up", address, id="7")

    @durable(retention="1h")
    async def onboard(ctx: WorkflowContext, address: str) -> None:
        await ctx.step("mail", lambda: ids.append(mail.enqueue(address).id))
        await ctx.call("sign up", sign_up, {"address": address})

    baton.worker([mail, sign_up, onboard])
    onboard.using(tags=["customer:7"]).start("ada@example.com").result(60)
    for id in ids:
        client.job(id).result(60)
    bulk = client.bulk_changes
    assert bulk.wait(bulk.erase("customer:7", dry_run=True).id).changed_count == 4

    report = bulk.wait(bulk.erase("customer:7").id)

    assert (report.changed_count, report.skipped) == (4, [])
    assert set(ids) < set(report.changed_ids)
    assert report.out_of_reach


def test_runs_and_app_events_are_deleted_by_id_and_by_filter(baton):
    client = baton.client

    @durable()
    async def brief(ctx: WorkflowContext) -> None: ...

    baton.worker([brief])
    first, second = brief.start(), brief.start()
    assert (first.result(60), second.result(60)) == (None, None)
    for id in "ab":
        client.emit("seen", id=id, retention="1h")

    client.runs.delete(first.id)
    client.app_events.delete("seen", "a")

    assert client.runs.delete_many({"workflow": "brief", "hide_repaired": True}) == (1, 0)
    assert client.app_events.delete_many({"name": "seen"}) == (1, 0)
    with pytest.raises(BatonError, match=r"condition|filter"):
        client.runs.delete_many({})
    with pytest.raises(BatonError, match="no condition"):
        client.runs.delete_many({"hide_repaired": False})
