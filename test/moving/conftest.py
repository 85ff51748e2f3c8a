"""Gives each test a namespace on the server that python-cases.ts names."""

import os
import uuid
from contextlib import ExitStack

import pytest

from batonq import Client, Worker, configure


@pytest.fixture
def serve(monkeypatch):
    """Starts a worker that runs until the test ends."""
    namespace = f"case-{uuid.uuid4()}"
    monkeypatch.setenv("BATON_NAMESPACE", namespace)
    configure(namespace=namespace)
    with ExitStack() as workers:

        def start(*tasks, **options):
            workers.enter_context(Worker(list(tasks), **options))
            if count := int(os.environ.get("BACKLOG_COUNT", "0")):
                waiting = tasks[0].using(queue="backlog")
                Client().enqueue_many([waiting.prepare(n) for n in range(count)])

        yield start
