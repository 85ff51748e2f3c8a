#!/usr/bin/env python3
"""A worker for `baton torture`. test/README.md says what such a program must do."""

import argparse
import asyncio
import ctypes
import os
import sys
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager

from batonq import Worker, current_job, task

BLOCK_S = 15
JOURNAL = os.open(
    f"{os.environ['BATON_TORTURE_JOURNALS']}/{os.getpid()}.journal",
    os.O_APPEND | os.O_CREAT | os.O_WRONLY,
)
finished = threading.Event()


def write(kind: str, place: str = "") -> None:
    """Makes one system call, so that kill -9 takes nothing that was written."""
    job = current_job()
    line = f"{time.time_ns() // 10**6} {kind} {os.getpid()} {job.attempt} {job.id} {place}\n"
    os.write(JOURNAL, line.encode())


@contextmanager
def journaled(place: str = "") -> Iterator[None]:
    write("started", place)
    try:
        yield
    except BaseException as error:
        write("threw" if isinstance(error, RuntimeError) else "aborted")
        raise
    write("returned")


async def work(
    number: int = 0,
    durationMs: int = 0,
    isFailingOnce: bool = False,
    isFailingOften: bool = False,
    limitKey: str = "",
    place: str = "",
) -> int:
    job = current_job()
    with journaled(place):
        await asyncio.sleep(durationMs / 1000)
        if (isFailingOnce and job.info.failure_count == 0) or (
            isFailingOften and job.attempt % 2 == 1
        ):
            raise RuntimeError("It fails as the load wants it.")
    return number


@task(name="torture-herd", queue="torture-herd")
async def hold() -> None:
    with journaled():
        while not finished.is_set():
            await asyncio.sleep(0.1)


def obey() -> None:
    for line in sys.stdin:
        if line == "finish\n":
            finished.set()
        else:
            # PyDLL does not release the GIL during a call, so no thread of the worker runs.
            ctypes.PyDLL(None).sleep(BLOCK_S)
    os._exit(1)


if __name__ == "__main__":
    parser = argparse.ArgumentParser()
    parser.add_argument("--name")
    parser.add_argument("--address")
    parser.add_argument("--slots", type=int)
    parser.add_argument("--herd", action="store_true")
    flags = parser.parse_args()
    if flags.herd:
        threading.Thread(target=obey, daemon=True).start()
        Worker([hold], name=flags.name, address=flags.address, slots=1, prefetch=0).run()
    else:
        retry = {"strategy": "fixed", "base": "200ms", "jitter": "none"}
        limit = {"name": "torture-limited", "key": "${input.limitKey}", "count": 2}
        tasks = [
            task(work, name="torture", retry=retry),
            task(work, name="torture-limited", retry=retry, limits=[limit]),
            task(work, name="torture-paused", retry=retry, queue="torture-paused"),
        ]
        Worker(tasks, name=flags.name, address=flags.address, slots=flags.slots).run()
