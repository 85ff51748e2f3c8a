from typing import Annotated

from pydantic import AfterValidator

from batonq import durable, task


def address(text):
    if "@" not in text:
        raise ValueError("no address")
    return text


Address = Annotated[str, AfterValidator(address)]


def test_a_job_that_only_the_new_validator_refuses_runs_on_the_old_version(baton):
    @task(name="mail")
    def old(to: str) -> str:
        return "1"

    @task(name="mail")
    def new(to: Address) -> str:
        return "2"

    baton.worker([old], source="shop", version="1", slots=1)
    baton.worker([new], source="shop", version="2")

    jobs = [baton.client.enqueue("mail", {"to": "ada"}) for _ in range(12)]

    assert [job.result() for job in jobs] == ["1"] * 12


def test_a_run_that_only_the_new_validator_refuses_runs_on_the_old_version(baton):
    @durable(name="remind")
    async def old(ctx, to: str) -> str:
        return "1"

    @durable(name="remind")
    async def new(ctx, to: Address) -> str:
        return "2"

    baton.worker([old], source="shop", version="1", slots=1)
    baton.worker([new], source="shop", version="2")

    runs = [baton.client.runs.start("remind", {"to": "ada"}) for _ in range(12)]

    assert [run.result() for run in runs] == ["1"] * 12
