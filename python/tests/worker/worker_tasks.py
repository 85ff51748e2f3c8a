"""Tasks for workers in other processes."""

import asyncio
import atexit
import ctypes
import logging
import multiprocessing
import os
import signal
import subprocess
import sys
import time
from pathlib import Path

from batonq import current_job, task


@task
def hold_gil(seconds: int) -> int:
    # PyDLL does not release the GIL during a call.
    ctypes.PyDLL(None).sleep(seconds)
    return current_job().attempt


@task
def hang_once() -> int:
    job = current_job()
    if job.attempt == 1:
        job.progress(os.getpid())
        job.sleep("10m")
    return job.attempt


@task(max_attempts=1)
def fork_pool() -> list[int]:
    assert "grpc" not in sys.modules
    context = multiprocessing.get_context("fork")
    for _ in range(30):
        process = context.Process(target=time.sleep, args=[20])
        process.start()
        process.terminate()
        process.join()
        assert process.exitcode == -signal.SIGTERM
    with context.Pool(2) as pool:
        return pool.map(abs, [-1, -2])


fork_isolated = task(fork_pool.function, name="fork_isolated", isolate=True, max_attempts=1)


@task(isolate=True)
def own_pid() -> int:
    logging.getLogger("library").warning("from a process")
    return os.getpid()


@task(isolate=True, max_attempts=1)
def crash() -> None:
    ctypes.string_at(0)


@task(isolate=True, cancel_grace=0)
def stubborn() -> None:
    child = subprocess.Popen(["sleep", "600"])
    current_job().progress([os.getpid(), child.pid])
    time.sleep(600)


@task(isolate=True)
def enqueue_isolated() -> str:
    return hold_gil.enqueue(0).id


@task
def enqueue_next() -> str:
    return hold_gil.enqueue(0).id


@task(isolate=True)
def say_goodbye(path: str) -> None:
    atexit.register(Path(path).touch)


@task(max_attempts=1)
async def exit_in_child() -> None:
    async def part():
        sys.exit(0)

    await asyncio.gather(part())


@task
async def exit_on_signal() -> None:
    asyncio.get_running_loop().add_signal_handler(signal.SIGUSR1, sys.exit, 3)


def fail_after_sentry():
    from clients.peers import record_telemetry

    record_telemetry()
    raise ImportError


def until(look):
    deadline = time.monotonic() + 60
    while not (seen := look()):
        assert time.monotonic() < deadline
        time.sleep(0.02)
    return seen


def is_alive(pid):
    return _status(pid)[0] != "Z"


def child_of(pid):
    return next(
        int(one) for one in os.listdir("/proc") if one.isdigit() and _status(one)[1] == str(pid)
    )


def _status(pid):
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2].split()[:2]
    except OSError:
        return "Z", ""
