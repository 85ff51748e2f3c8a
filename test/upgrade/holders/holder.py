"""See holder-program.ts."""

import asyncio
import sys
from pathlib import Path

from batonq import Worker, task


def note_start(name: str) -> None:
    with Path("started").open("a") as started:
        started.write(f"{name}\n")


def may_proceed() -> bool:
    return Path("proceed").exists()


@task(name="hold-python")
async def hold(name: str) -> str:
    note_start(name)
    while True:
        if may_proceed():
            return f"held {name}"
        await asyncio.sleep(0.1)


if sys.argv[1] == "worker":
    Worker([hold]).run()
else:
    sys.stdout.write(hold.using(unique_key="client").enqueue("client").result())
