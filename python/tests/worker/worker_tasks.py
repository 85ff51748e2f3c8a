"""Tasks for workers in other processes."""

import ctypes
import logging
import multiprocessing
import os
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


@task
def fork_pool() -> list[int]:
    assert "grpc" not in sys.modules
    # Its exit sends SIGTERM to the forks.
    with multiprocessing.get_context("fork").Pool(2) as pool:
        return pool.map(abs, [-1, -2])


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


def until(look):
    deadline = time.monotonic() + 60
    while not (seen := look()):
        assert time.monotonic() < deadline
        time.sleep(0.02)
    return seen


def is_alive(pid):
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2][0] != "Z"
    except OSError:
        return False
