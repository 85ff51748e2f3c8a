"""The Python part of shares.slow.test.ts. Its arguments are the worker's version and its slots."""

import sys

from batonq import Worker, task

VERSION, SLOTS = sys.argv[1], int(sys.argv[2])


@task(name="probe")
def probe() -> str:
    return VERSION


if __name__ == "__main__":
    with Worker([probe], source="shop", version=VERSION, slots=SLOTS, lease="5m"):
        print("ready", flush=True)
        sys.stdin.read()
