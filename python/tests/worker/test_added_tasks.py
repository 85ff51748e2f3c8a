"""Django's worker adds the tasks that it finds by their paths, from another thread at any time."""

import pytest

from batonq import Worker, task
from batonq.pipe import Pipe
from batonq.worker.runner import Runner


@pytest.mark.parametrize(("owner", "method"), [(Pipe, "spawn"), (Runner, "start")])
def test_a_task_that_is_added_while_the_worker_starts_is_served(baton, monkeypatch, owner, method):
    early, late = task(lambda: 1, name="early"), task(lambda: 2, name="late")
    worker = Worker([early])
    original = getattr(owner, method)

    async def then_add(*arguments):
        result = await original(*arguments)
        worker._add([late], [])
        return result

    monkeypatch.setattr(owner, method, then_add)

    with worker:
        assert late.enqueue().result(timeout=30) == 2
