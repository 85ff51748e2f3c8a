"""Other programs and observers for the tests."""

import json
import os
import shlex
import subprocess
import time
from base64 import b64encode
from contextlib import contextmanager
from pathlib import Path

from batonq.client.http.driver import block

ROOT = Path(__file__).parents[3]
KEYS = f"new:{b64encode(bytes(range(32))).decode()},a:{b64encode(bytes(32)).decode()}"


@contextmanager
def typescript(*args):
    """Yields what peer-program.ts prints when it is ready."""
    node = shlex.split(os.environ["BATON_TEST_COMMAND"])[:-1]
    command = [*node, ROOT / "test/python/peer-program.ts", *args]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        yield json.loads(process.stdout.readline())


def until(condition):
    """Polls until the condition is true, and returns its value."""
    deadline = time.monotonic() + 120
    while not (value := condition()):
        assert time.monotonic() < deadline, "the condition is still false"
        time.sleep(0.02)
    return value


def listed(baton, collection="jobs"):
    query = "?limit=1000&includePayloads=true" if collection == "jobs" else ""
    return block(baton.client._api.get(f"/{collection}{query}"))["items"]
