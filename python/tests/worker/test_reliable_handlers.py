"""Failure hooks and checkpoints, on a server and in eager mode."""

import base64
import os
from contextlib import nullcontext
from datetime import date
from typing import Annotated

import pytest
from pydantic import AfterValidator
from worker_tasks import until

from batonq import BatchItem, BatonError, Fatal, JobFailedError, LeaseLost, current_job, task
from batonq.testing import eager

RETRY = {"retry": {"base": "1ms"}}


@pytest.fixture(params=["server", "eager"])
def serve(request):
    if request.param == "server":
        yield request.getfixturevalue("baton").worker
    else:
        with eager():
            yield lambda tasks: None


@task(isolate=True, **RETRY)
def crashing() -> int:
    count = current_job().load_checkpoint() or 0
    if count < 2:
        current_job().save_checkpoint(count + 1)
        os._exit(1)
    return count


@pytest.mark.parametrize("is_async", [False, True])
def test_a_hook_gets_the_arguments_and_the_last_error_and_is_retried(serve, is_async):
    told = []

    def blocking(failure):
        told.append(failure)
        if current_job().attempt == 1:
            raise OSError("down")
        return object()

    async def awaiting(failure):
        return blocking(failure)

    @task(max_attempts=2, on_failure={"run": awaiting if is_async else blocking, **RETRY}, **RETRY)
    def scan(day: date, depth: int = 3) -> None:
        raise ValueError("no good")

    serve([scan])

    job = scan.enqueue(date(2030, 1, 2))

    until(lambda: len(told) == 2)
    first = told[0]
    assert (first.job_id, first.attempt, first.code, first.message) == (
        job.id,
        2,
        "ValueError",
        "no good",
    )
    assert first.input == {"day": date(2030, 1, 2), "depth": 3}
    assert first.raw_input["day"] == "2030-01-02"


def test_a_hook_runs_for_an_invalid_input(baton):
    told = []

    def positive(n):
        assert n > 0
        return n

    @task(on_failure=told.append)
    def scan(n: Annotated[int, AfterValidator(positive)]) -> None:
        pass

    baton.worker([scan])

    baton.client.enqueue("scan", {"n": -1})

    until(lambda: told)
    assert (told[0].code, told[0].input, told[0].raw_input) == ("invalid_input", None, {"n": -1})


@pytest.mark.parametrize("bad", ["name", lambda: None, {"queue": "q"}, {"run": print, "slots": 1}])
def test_a_bad_hook_is_refused_at_once(bad):
    with pytest.raises(BatonError, match="on_failure"):
        task(name="bad", on_failure=bad)(lambda: None)


@pytest.mark.parametrize("is_async", [False, True])
def test_a_checkpoint_reaches_the_next_attempt(serve, is_async):
    saved = {"data": {"$baton": "encoded:key::AAAA"}, "$batonq": "ü"}

    def blocking():
        if (checkpoint := current_job().load_checkpoint()) is not None:
            return checkpoint == saved
        current_job().save_checkpoint(saved)
        raise OSError

    async def awaiting():
        if (checkpoint := await current_job().aload_checkpoint()) is not None:
            return checkpoint == saved
        await current_job().asave_checkpoint(saved)
        raise OSError

    made = task(**RETRY)(awaiting if is_async else blocking)
    serve([made])

    assert made.enqueue().result(60) is True


def test_a_job_shows_its_checkpoint_as_it_was_saved(serve):
    saved = {"row": 7, "$batonq": {"value": 1}}

    @task
    def saving() -> None:
        current_job().save_checkpoint(saved)
        raise Fatal("so that it shows")

    serve([saving])
    job = saving.enqueue()
    until(lambda: job.get().state == "dead")

    assert job.get().checkpoint == saved


def test_a_bad_checkpoint_changes_nothing(serve):
    @task
    def saving() -> list[object]:
        job, codes = current_job(), []
        job.save_checkpoint(1)
        for bad in ("x" * 65_536, date.today(), float("nan")):
            with pytest.raises(BatonError) as refusal:
                job.save_checkpoint(bad)
            codes.append(refusal.value.code)
        return [*codes, job.load_checkpoint()]

    serve([saving])

    codes = ["payload_too_large", "invalid_argument", "invalid_argument"]
    assert saving.enqueue().result(60) == [*codes, 1]


def test_an_ended_attempt_cannot_save_and_a_coroutine_must_not_block(baton):
    attempts = []

    @task(max_attempts=2, **RETRY)
    async def late() -> None:
        attempts.append(current_job())
        with pytest.raises(LeaseLost) if len(attempts) > 1 else nullcontext():
            await attempts[0].asave_checkpoint(1)
        current_job().save_checkpoint(2)

    baton.worker([late])

    with pytest.raises(JobFailedError, match="await asave_checkpoint"):
        late.enqueue().result(60)


def test_a_checkpoint_is_encrypted(baton):
    loaded = []

    @task
    def private() -> None:
        current_job().save_checkpoint("private")
        loaded.append(current_job().load_checkpoint())
        raise Fatal("so that it shows")

    baton.worker([private], codec=f"one:{base64.b64encode(os.urandom(32)).decode()}")

    job = private.enqueue()

    until(lambda: loaded)
    assert loaded == ["private"]
    with pytest.raises(BatonError, match='encrypted with the key "one"'):
        job.get()


def test_a_checkpoint_outlasts_the_crash_of_an_isolated_process(baton):
    baton.worker([crashing])

    assert crashing.enqueue().result(120) == 2


def test_each_item_of_a_batch_has_its_own_checkpoint_and_hook(baton):
    told = []

    @task(batch={"size": 2, "wait": "100ms"}, on_failure=told.append, **RETRY)
    def some(items: list[BatchItem[int]]) -> None:
        with pytest.raises(BatonError, match=r"item\.job"):
            current_job().load_checkpoint()
        for item in items:
            saved = item.job.load_checkpoint()
            item.job.save_checkpoint(item.input)
            item.fail(OSError() if saved is None else Fatal(f"saved {saved}"))

    baton.worker([some])

    baton.client.enqueue_many(map(some.prepare, [1, 2]))

    until(lambda: len(told) == 2)
    assert {(one.input, one.message) for one in told} == {(1, "saved 1"), (2, "saved 2")}
