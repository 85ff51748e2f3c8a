import asyncio
import threading
from contextlib import contextmanager, nullcontext
from datetime import date
from typing import Annotated

import pytest
from pydantic import AfterValidator
from worker_tasks import until

from batonq import BatchItem, BatonError, Fatal, JobFailedError, current_job, task
from batonq.testing import eager, run_batch

ONCE = {"max_attempts": 1, "retry": {"base": "1ms"}}


def enqueue(baton, made, inputs):
    return baton.client.enqueue_many(map(made.prepare, inputs))


def end_of(job):
    try:
        return job.result(60)
    except JobFailedError as failure:
        return failure.error.code


@pytest.mark.parametrize("is_async", [False, True])
def test_each_item_gets_only_its_own_outcome_from_one_slot(baton, is_async):
    sizes = []

    def blocking(items: list[BatchItem[int]]) -> None:
        sizes.append(len(items))
        reused = {}
        for item in reversed(items):
            reused["id"] = item.job.id
            if item.input <= 2:
                item.succeed(reused)
            if item.input in (2, 3):
                item.fail(ValueError())
            if item.input == 4:
                item.succeed(object())

    async def asynchronous(items: list[BatchItem[int]]) -> None:
        blocking(items)

    made = task(batch={"size": 6, "wait": "1h"}, **ONCE)(asynchronous if is_async else blocking)
    baton.worker([made], slots=1)

    jobs = enqueue(baton, made, range(6))

    codes = ["outcome_conflict", "ValueError", "invalid_result", "outcome_missing"]
    assert [*map(end_of, jobs)] == [{"id": jobs[0].id}, {"id": jobs[1].id}, *codes]
    assert sizes == [6]


@pytest.mark.parametrize("trouble", ["raises", "hangs", "awaits"])
def test_one_bad_item_kills_no_other_and_repeats_no_finished_one(baton, trouble):
    done, release = [], threading.Event()

    def until_bad(items):
        for item in items:
            if item.input == 1:
                return True
            done.append(item.input)
            item.succeed(item.input)

    def blocking(items):
        if until_bad(items):
            if trouble == "raises":
                raise Fatal("bad", code="bad")
            release.wait()

    async def asynchronous(items):
        if until_bad(items):
            await asyncio.Event().wait()

    timeouts = {} if trouble == "raises" else {"attempt_timeout": "300ms", "cancel_grace": 0}
    define = task(batch={"size": 3}, **ONCE, **timeouts)
    made = define(asynchronous if trouble == "awaits" else blocking)
    baton.worker([made], slots=1)

    ends = [*map(end_of, enqueue(baton, made, range(3)))]

    release.set()
    assert ends == [0, "bad" if trouble == "raises" else "timed_out", 2]
    assert done == [0, 2]


def test_a_cancelled_item_stays_with_its_batch(baton):
    held, release = [], threading.Event()

    @task(batch={"size": 3}, cancel_grace=0)
    def work(items):
        held.extend(items)
        release.wait(60)
        for item in items[1:]:
            item.succeed(current_job().stop_reason is None)

    clock = task(lambda: None, name="clock")
    baton.worker([work, clock])
    jobs = enqueue(baton, work, range(3))
    until(lambda: held)

    jobs[0].cancel()
    jobs[1].cancel()

    until(lambda: held[1].job.stop_reason)
    # Beyond the time after which the link gives up an attempt.
    clock.using(delay="800ms").enqueue().result(60)
    release.set()
    assert [*map(end_of, jobs)] == ["cancelled", True, True]


def test_no_item_succeeds_if_around_fails_to_commit(baton):
    @contextmanager
    def transaction():
        yield
        raise ConnectionError

    @task(batch={"size": 2}, **ONCE)
    def insert(items):
        for item in items:
            item.succeed()

    transaction.rolls_back = True
    baton.worker([insert], around=transaction)

    assert [*map(end_of, enqueue(baton, insert, range(2)))] == ["ConnectionError"] * 2


def test_it_runs_without_a_server_with_the_types_of_one_item():
    @task(batch={"size": 10})
    def first_days(items: list[BatchItem[date, date]]) -> None:
        for item in items:
            item.succeed(item.input.replace(day=1))

    day, first = date(2030, 5, 17), date(2030, 5, 1)
    with eager():
        assert first_days.enqueue(day).result() == first_days(day) == first
    assert run_batch(first_days, [day, day]) == [first, first]


@pytest.mark.parametrize(
    "options",
    [
        {"batch": {"size": 0}},
        {"batch": {"sise": 2}},
        {"batch": {"size": 2}, "isolate": True},
        {"batch": {"size": 2}},
    ],
)
def test_a_bad_declaration_is_refused_by_name(options):
    def index(text: str) -> None: ...

    with pytest.raises(BatonError, match=r"index"):
        task(**options)(index).definition()


def test_a_handler_that_returns_its_results_is_not_retried():
    @task(batch={"size": 2})
    async def doubles(items: list[BatchItem[int, int]]):
        return [item.input * 2 for item in items]

    [error] = run_batch(doubles, [1])
    assert isinstance(error, Fatal)
    assert error.code == "invalid_result"


def test_a_handler_without_outcomes_is_not_repeated(baton):
    sent = []

    @task(batch={"size": 2}, retry={"base": "1ms"})
    def mail(items):
        sent.extend(item.input for item in items)

    baton.worker([mail])

    assert [*map(end_of, enqueue(baton, mail, range(2)))] == ["outcome_missing"] * 2
    assert sent == [0, 1]


def test_a_handler_that_can_give_outcomes_may_leave_out_all(caplog):
    def names_one(items):
        for item in items:
            if item.input:
                item.succeed()

    def passes_list(items):
        repr(items)

    def passes_item(items):
        repr([item for _, item in enumerate(items)])

    def passes_first(items):
        repr(items[0])

    def reads(items):
        repr([(item.input, items[at].job, len(items)) for at, item in enumerate(items)])

    for handler in names_one, passes_list, passes_item, passes_first, reads:
        [error] = run_batch(task(batch={"size": 2})(handler), [0])

        assert (error.code, isinstance(error, Fatal)) == ("outcome_missing", handler is reads)
        assert (f"{handler.__name__}: " in caplog.text) == (handler is not reads)


def test_only_items_succeed_that_around_has_committed(baton):
    written, committed = [], []

    @contextmanager
    def transaction():
        written.clear()
        yield
        committed.extend(written)

    @task(batch={"size": 3}, **ONCE)
    def insert(items):
        for item in items:
            written.append(2 // (2 - item.input))
            item.succeed()

    transaction.rolls_back = True
    baton.worker([insert], around=transaction, slots=1)

    assert [*map(end_of, enqueue(baton, insert, range(3)))] == [None, None, "ZeroDivisionError"]
    assert sorted(committed) == [1, 2]


def test_middleware_that_declares_no_rollback_repeats_no_success(baton):
    sent = []

    @task(batch={"size": 3}, **ONCE)
    def notify(items):
        for item in items:
            sent.append(2 // (2 - item.input))
            item.succeed()

    def timed():
        return nullcontext()

    timed.rolls_back = False
    baton.worker([notify], around=timed)

    assert [*map(end_of, enqueue(baton, notify, range(3)))] == [None, None, "ZeroDivisionError"]
    assert sent == [1, 2]


def test_a_worker_with_batches_refuses_middleware_that_does_not_declare_rollbacks(baton):
    @task(batch={"size": 3})
    def insert(items):
        for item in items:
            item.succeed()

    with pytest.raises(BatonError, match="needs the attribute rolls_back"):
        baton.worker([insert], around=nullcontext)


def test_no_ordered_item_overtakes_an_invalid_one(baton):
    calls, closed = [], set()

    def is_open(account):
        if account in closed:
            raise ValueError("closed")
        return account

    @task(batch={"size": 3}, limits=[{"ordered": True, "counts": "batches", "when_dead": "skip"}])
    def post(items: list[BatchItem[Annotated[int, AfterValidator(is_open)]]]) -> None:
        calls.append([item.input for item in items])
        for item in items:
            item.succeed()

    baton.worker([post]).stop()
    jobs = enqueue(baton, post, range(3))
    closed.add(1)

    baton.worker([post])

    assert [*map(end_of, jobs)] == [None, "invalid_input", None]
    assert calls == [[0], [2]]


def test_a_job_whose_ordered_key_a_validator_changes_is_refused(baton):
    @task(limits=[{"key": "${input.account}", "ordered": True, "shared_as": "accounts"}])
    def book(account: Annotated[str, AfterValidator(lambda text: text.lower())]) -> str:
        return account

    baton.worker([book])

    assert baton.client.enqueue("book", {"account": "a"}).result(60) == "a"
    with pytest.raises(JobFailedError, match="which its validator changes"):
        baton.client.enqueue("book", {"account": "A"}).result(60)
