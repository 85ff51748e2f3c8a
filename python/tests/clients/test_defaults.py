"""What holds where a program sets no option."""

from decimal import Decimal
from typing import Any

import pytest

from batonq import BatonError, RunFailedError, durable, task
from batonq.__main__ import _parser


def test_a_value_that_would_arrive_changed_is_refused():
    @task
    def pay(order: dict[str, Any]) -> None: ...

    order = {"total": Decimal(1)}

    with pytest.raises(BatonError, match="plain JSON"):
        pay.prepare(order)
    with pytest.raises(BatonError, match="plain JSON"):
        pay.schedule(every="1h", input={"order": order})


def test_a_step_whose_result_would_arrive_changed_fails(baton):
    def price() -> dict[str, Any]:
        return {"total": Decimal(1)}

    @durable
    async def order(ctx):
        return await ctx.step("price", price)

    baton.worker([order])

    with pytest.raises(RunFailedError, match="plain JSON"):
        order.start().result(60)


def test_a_task_gets_ten_attempts(baton):
    @task
    def length(text: str) -> int:
        return len(text)

    tasks = length, length.using(max_attempts=2)

    assert [one.enqueue("").get().max_attempts for one in tasks] == [10, 2]


def test_a_task_leaves_its_retries_and_timeout_to_the_configuration_of_the_server():
    @task(on_failure=lambda failure: None)
    def length(text: str) -> int:
        return len(text)

    for one in length, length._failure_hook:
        assert not one.definition().keys() & {"maxAttempts", "retry", "attemptTimeoutMs"}


@pytest.mark.parametrize(
    ("flag", "option"), [("--prune", "prune"), ("--prune-schedules", "prune_schedules")]
)
def test_each_flag_for_pruning_sets_only_its_own_option(flag, option):
    flags = vars(_parser().parse_args(["worker", "shop", flag]))

    assert [name for name, value in flags.items() if "prune" in name and value] == [option]
