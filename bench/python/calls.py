"""Times the calls of the scenario `interfaces`. It takes an order's file and a job's id."""

import json
import sys
from collections.abc import Callable
from pathlib import Path
from statistics import median
from timeit import repeat
from typing import Any

from batonq import Client, task

SAMPLES = 15


@task(name="idle")
def idle(id: str, title: str, cents: int) -> None:
    """No worker runs it."""


order: Any = json.loads(Path(sys.argv[1]).read_bytes())
client = Client()
calls: dict[str, Callable[[], object]] = {
    "job and result": lambda: client.enqueue("echo", order).result(),
    "run and result": lambda: client.runs.start("relay", order).result(),
    "read a job": lambda: client.job(sys.argv[2]).get(),
    "bulk": lambda: client.enqueue_many(idle.prepare(**line) for line in order["lines"]),
    "emit": lambda: client.emit("ordered", order),
}
for name, call in calls.items():
    print(f"{name}\t{median(repeat(call, number=1, repeat=SAMPLES)) * 1000}")
