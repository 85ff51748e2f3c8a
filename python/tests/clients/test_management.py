"""Keys of tasks, and finding, changing and deleting jobs. Each test runs with both clients."""

from datetime import UTC, datetime, timedelta

import pytest

from batonq import BatonError, task
from batonq.app_events.subscriptions import Subscriptions


@task
def thumbnail(asset: int) -> int:
    return asset


@task(on={"event": "asset.added", "unique_key": "${payload.asset}"})
def metadata(asset: int) -> int:
    return -asset


def test_a_unique_key_belongs_to_its_task(client):
    first = client.enqueue(thumbnail, {"asset": 1}, unique_key="1", delay="1h")

    second = client.enqueue(metadata, {"asset": 1}, unique_key="1", delay="1h")

    assert not second.is_duplicate
    assert client.enqueue(metadata.name, {"asset": 1}, unique_key="1").id == second.id
    assert client.enqueue(thumbnail.name, {"asset": 1}, unique_key="1").id == first.id


def test_tasks_share_a_unique_key_of_the_scope_namespace(client):
    shared = {"unique_key": "1", "unique_scope": "namespace", "delay": "1h"}
    first = client.enqueue(thumbnail, {"asset": 1}, **shared)

    second = client.enqueue(metadata, {"asset": 1}, **shared)

    assert (second.id, second.is_duplicate) == (first.id, True)


def test_a_subscription_has_keys_of_its_task(client):
    [declared] = Subscriptions([metadata]).specs
    client.enqueue(metadata, {"asset": 1}, delay="1h")
    client.enqueue(thumbnail, {"asset": 1}, unique_key="a", delay="1h")

    client.app_events.subscribe("asset.moved", task=metadata, unique_key="a")
    client.emit("asset.moved", {"asset": 1})

    assert b'"uniqueScope":"task"' in declared.target.options
    assert client.find_job(metadata, unique_key="a") is not None


def test_finds_and_cancels_a_job_by_its_key(client):
    job = client.enqueue(thumbnail, {"asset": 2}, unique_key="Łódź & 2", delay="1h")

    client.find_job(thumbnail, unique_key="Łódź & 2").cancel()

    assert job.get().state == "cancelled"
    assert client.find_job(thumbnail.name, unique_key="Łódź & 2") is None


def test_changes_and_deletes_a_job(baton, client):
    baton.worker([thumbnail])
    job = client.enqueue(thumbnail, {"asset": 3}, queue="mial", delay="1h")
    later = (datetime.now(UTC) + timedelta(days=1)).replace(microsecond=0)

    job.change(run_at=later, priority=3)
    assert (job.get().run_at, job.get().priority) == (later, 3)
    job.change(delay=0, queue="default", reason="typo")
    assert job.result("1m") == 3
    assert list(job.logs())[1].message.endswith("Reason: typo")
    job.delete()

    with pytest.raises(BatonError, match="not found"):
        job.get()


def test_changes_and_deletes_the_jobs_of_a_filter(baton, client):
    baton.worker([thumbnail])
    jobs = [client.enqueue(thumbnail, {"asset": n}, tags=["user:7"], delay="1h") for n in (4, 5)]
    bulk = client.bulk_changes

    assert bulk.wait(bulk.change({"is_retrying": True}, delay=0).id).changed_count == 0
    assert bulk.wait(bulk.change({"version": "9"}, delay=0).id).changed_count == 0
    delayed = {"tag": "user:7", "is_retrying": False}
    assert bulk.wait(bulk.change(delayed, delay=0).id).changed_count == 2
    assert [job.result("1m") for job in jobs] == [4, 5]
    deleted = bulk.wait(bulk.delete({"tag": "user:7"}, reason="erasure").id, timeout="1m")

    assert (deleted.state, deleted.changed_ids) == ("done", [job.id for job in jobs])
    assert bulk.stop(deleted.id) == bulk.get(deleted.id) == deleted
    for begin in (bulk.cancel, bulk.redrive):
        assert bulk.wait(begin({"tag": "user:7"}).id).changed_count == 0


@pytest.mark.parametrize(
    "filter", [{}, {"task": "a", "tag": None}, {"task": "a", "job_ids": []}, {"tags": "a"}, None]
)
def test_refuses_a_filter_that_could_match_too_much(client, filter):
    with pytest.raises(BatonError) as raised:
        client.bulk_changes.delete(filter)

    assert raised.value.code == "invalid_argument"
