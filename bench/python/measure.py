"""`measure.py MODULE SECONDS` prints the figures of one system: name, unit and value."""

import os
import statistics
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from importlib import import_module

import tally

system, seconds = import_module(sys.argv[1]), float(sys.argv[2])


def main() -> None:
    code = f"import time; at = time.monotonic(); {system.IMPORT}; print(time.monotonic() - at)"
    imports = [float(subprocess.check_output([sys.executable, "-c", code])) for _ in range(5)]
    print(f"import\tms\t{statistics.median(imports) * 1_000}")
    if hasattr(system, "set_up"):
        system.set_up()
    with worker():
        if hasattr(system, "enqueue"):
            print(f"completed\tjobs/s\t{end_to_end(system.enqueue, 1)}")
        if hasattr(system, "start"):
            print(f"five steps\truns/s\t{end_to_end(system.start, 5)}")
    if hasattr(system, "enqueue"):
        backlog()


def end_to_end(call: Callable[[int], object], marks: int) -> float:
    # The first pass is the warm-up.
    for _ in range(2):
        before, began_at = tally.count(), time.monotonic()
        count = submit(call, tally.CONCURRENCY)
        rate = count / (finish(before + count * marks) - began_at)
    return rate


def backlog() -> None:
    before = tally.count()
    count = submit(system.enqueue, 1)
    print(f"submitted by one caller\tjobs/s\t{count / seconds}")
    count += submit(system.enqueue, tally.CONCURRENCY)
    with worker():
        began_at = until(lambda: tally.count() > before + count / 10)
        left = before + count - tally.count()
        print(f"backlog\tjobs/s\t{left / (finish(before + count) - began_at)}")


def submit(call: Callable[[int], object], caller_count: int) -> int:
    def caller(deadline: float) -> int:
        count = 0
        while time.monotonic() < deadline:
            call(count)
            count += 1
        return count

    with ThreadPoolExecutor(caller_count) as pool:
        return sum(pool.map(caller, [time.monotonic() + seconds] * caller_count))


def finish(total: int) -> float:
    ended_at = until(lambda: tally.count() >= total and system.is_done())
    assert tally.count() == total, f"{tally.count()} handlers have run, not {total}"
    return ended_at


def until(is_met: Callable[[], bool]) -> float:
    """Returns when the successful check began."""
    deadline = time.monotonic() + 100 * seconds
    while (now := time.monotonic()) < deadline:
        if is_met():
            return now
        time.sleep(0.005)
    raise TimeoutError


@contextmanager
def worker() -> Iterator[None]:
    if not hasattr(system, "WORKER"):
        yield
        return
    command = [sys.executable, "-m", *system.WORKER.split()]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
        try:
            yield
        finally:
            process.terminate()


main()
sys.stdout.flush()
# Some peers leave threads running.
os._exit(0)
