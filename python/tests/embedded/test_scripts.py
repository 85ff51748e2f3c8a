import os
import signal

import pytest

from batonq import BatonError, embed_baton, task

from .program import processes, the_server, until

SCRIPT = """
import os, signal, sys
from batonq import embed_baton, task

@task
def where() -> int:
    return os.getpid()

with embed_baton(database_url=sys.argv[1], tasks=[where], connect_timeout="2m", timeout="2m"):
    assert signal.getsignal(signal.SIGTERM) == signal.SIG_DFL
    if os.fork() == 0:
        sys.exit(where.enqueue().result() != os.getppid())
    assert os.wait()[1] == 0
    print("after the fork", where.enqueue().result())
    input()
    print("after the crash", where.enqueue().result())
    if os.fork() == 0:
        print("forked")
    sys.stdin.read()
"""

MODULE = """
import asyncio, sys, threading
from batonq import embed_baton, task

began, exits = threading.Event(), threading.Event()

@task
def double(x: int) -> int:
    return 2 * x

@task(isolate=True)
def apart() -> int:
    return baton.enqueue(double, {"x": 21}).result()

@task
async def last() -> None:
    began.set()
    await asyncio.to_thread(exits.wait)
    await asyncio.sleep(0.2)  # Work that outlasts the program's last line.
    print("the job has finished")

for _ in range(2):
    baton = embed_baton(database_url=sys.argv[1], tasks=[double, apart, last])
"""


def test_it_outlasts_a_fork_and_a_crash_and_ends_with_its_application(database, start, tmp_path):
    script = start("-c", SCRIPT, database)
    script.expect(f"after the fork {script.pid}")

    os.kill(the_server(tmp_path), signal.SIGKILL)
    print(file=script.stdin, flush=True)
    script.expect(f"after the crash {script.pid}")
    script.expect("forked")
    script.kill()

    until(lambda: not processes(tmp_path, "\0embed\0"))


def test_one_worker_remains_after_a_second_call_and_drains_at_exit(database, start, tmp_path):
    (tmp_path / "app.py").write_text(MODULE)
    code = "from app import *; print(apart.enqueue().result()); input(); "
    script = start("-c", code + "last.enqueue(); began.wait(); exits.set()", database)

    script.expect("^42$")
    assert len(processes(tmp_path, "batonq.link")) == 1
    print(file=script.stdin, flush=True)

    assert script.finish() == "the job has finished\n"


def test_the_address_alone_moves_it_to_a_separate_server(baton, monkeypatch):
    monkeypatch.delenv("BATON_URL")
    answer = task(lambda: 42, name="answer")

    with embed_baton(tasks=[answer]) as embedded:
        assert embedded.address == baton.address
        assert baton.client.job(answer.enqueue().id).result() == 42


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"databse_url": ""}, "no option"),
        ({"url": "localhost:1"}, "set BATON_ADDRESS too"),
        ({"database_url": ""}, "is empty"),
    ],
)
def test_wrong_options_are_refused(options, message):
    with pytest.raises(BatonError, match=message):
        embed_baton(**options)
