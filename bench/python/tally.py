"""Counts the handlers and steps of all processes: each appends one byte to a file."""

import os

CONCURRENCY = 10
_FILE = os.open(os.environ["BENCH_TALLY"], os.O_WRONLY | os.O_APPEND | os.O_CREAT)


def mark() -> None:
    os.write(_FILE, b".")


def count() -> int:
    return os.fstat(_FILE).st_size
