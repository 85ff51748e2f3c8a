import asyncio
import json
import random
import re
import socket
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import pytest

from batonq import AsyncClient, BatonError, Client

from .peers import listed
from .samples import account, echo


@pytest.fixture
def closed_url():
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        yield f"http://127.0.0.1:{reserved.getsockname()[1]}"


def test_lost_responses_double_nothing(baton, connect, proxy):
    client, seeded = connect(url=proxy.url), random.Random(1)

    def losing(call, *args):
        proxy.once(seeded.choice(["cut", "truncate"]), b"HTTP/1.1 20")
        return call(*args)

    jobs = [losing(client.enqueue, echo, number) for number in range(3)]
    jobs += losing(client.enqueue_many, [echo.prepare(3), echo.prepare(4)])
    losing(jobs[0].cancel)
    assert sorted(job["id"] for job in listed(baton)) == sorted(job.id for job in jobs)

    baton.worker([account, echo])
    run = losing(client.runs.start, account, {"balance": 1})
    for number, send in enumerate([run.signal, run.send, run.ask], 2):
        losing(send, "deposit", number)
    run.send("deposit")
    assert (losing(jobs[4].result), losing(run.result)) == (4, 1234)
    assert (len(listed(baton, "runs")), len(proxy.faults)) == (1, 11)


def test_a_silent_connection_is_replaced(baton, connect, proxy, monkeypatch):
    monkeypatch.setattr("batonq.client.http.transport._RESPONSE_SECONDS", 0.3)
    proxy.once("swallow", b"isDuplicate")

    job = connect(url=proxy.url).enqueue(echo)

    assert [one["id"] for one in listed(baton)] == [job.id]


def test_only_a_request_that_was_sent_may_have_happened(proxy, closed_url):
    proxy.fault = lambda piece: "cut"

    with pytest.raises(BatonError) as lost:
        Client(url=proxy.url, timeout=2).enqueue(echo)
    with pytest.raises(BatonError) as unsent:
        Client(url=closed_url, connect_timeout=0).enqueue(echo)

    assert lost.value.details == {"mayHaveHappened": True}
    assert (unsent.value.code, unsent.value.details) == ("connection_failed", {})


def test_a_call_moves_to_a_server_that_answers(baton, connect, proxy, closed_url, monkeypatch):
    monkeypatch.setattr("batonq.network.RANDOM.choice", lambda routes: routes[0])
    echo.enqueue()
    proxy.fault = lambda piece: "cut"

    connect(url=f"{closed_url},{proxy.url},{baton.url}").enqueue(echo)

    assert (len(listed(baton)), proxy.faults) == (2, ["cut"])


@pytest.mark.parametrize("trouble", ["none", "bad item", "lost response", "cancelled caller"])
def test_concurrent_calls_share_a_request_and_not_their_fates(baton, proxy, trouble):
    echo.enqueue(-1)
    client, bulks = AsyncClient(url=proxy.url), []

    async def produce():
        def fault(piece):
            if b'"jobs":' not in piece:
                return None
            bulks.append(piece)
            if trouble == "cancelled caller" and len(bulks) == 1:
                loop.call_soon_threadsafe(calls[1].cancel)
                return "swallow"
            return "cut" if trouble == "lost response" and len(bulks) == 1 else None

        loop, proxy.fault = asyncio.get_running_loop(), fault
        names = ["unknown" if trouble == "bad item" and n == 1 else "echo" for n in range(10)]
        # The first goes alone, and the second sends the batch of all others.
        calls = [loop.create_task(client.enqueue(name, n)) for n, name in enumerate(names)]
        return await asyncio.gather(*calls, return_exceptions=True)

    first, second, *others = asyncio.run(produce())

    inputs = {job["id"]: job["input"] for job in listed(baton)}
    assert [inputs[job.id] for job in (first, *others)] == [0, *range(2, 10)]
    assert (len(inputs), bool(bulks), getattr(second, "code", None)) == (
        (10, False, "task_not_found") if trouble == "bad item" else (11, True, None)
    )


def test_threads_and_event_loops_share_clients(baton):
    async def gathered(numbers):
        return await asyncio.gather(*map(echo.aenqueue, numbers))

    def produce(start):
        return [echo.enqueue(start), *asyncio.run(gathered(range(start + 1, start + 20)))]

    echo.enqueue()
    with ThreadPoolExecutor(4) as threads:
        jobs = [job for some in threads.map(produce, range(0, 160, 20)) for job in some]

    inputs = {job["id"]: job["input"] for job in listed(baton)}
    assert [inputs[job.id] for job in jobs] == list(range(160))


def test_many_calls_share_few_connections_and_a_cancelled_one_spoils_none(baton, proxy):
    async def main():
        async with AsyncClient(url=proxy.url) as client:
            job = await client.enqueue(echo)
            with pytest.raises(asyncio.TimeoutError):
                await asyncio.wait_for(job.result(), 0.05)
            return await asyncio.gather(*(client.enqueue(echo) for _ in range(300)))

    assert len({job.id for job in asyncio.run(main())}) == 300
    assert len(proxy.connections) < 150


FORKING = """
import json, os, sys, threading
from batonq import Client, task
assert not {"asyncio", "pydantic"} & sys.modules.keys()
import batonq.outbox
client = Client()
def produce():
    for number in range(10):
        input = [os.getpid(), number]
        assert client.enqueue("echo", input).get().input == input
produce()
thread = threading.Thread(target=produce)
thread.start()
for _ in range(3):
    if os.fork() == 0:
        produce()
        client.close()
        os._exit(0)
produce()
thread.join()
assert [os.wait()[1] for _ in range(3)] == [0, 0, 0]
print(json.dumps(list(sys.modules)))
"""


def test_a_client_works_on_both_sides_of_a_fork_without_grpc(baton):
    echo.enqueue()

    modules = json.loads(subprocess.check_output([sys.executable, "-c", FORKING]))

    assert len(listed(baton)) == 1 + 6 * 10
    assert not {"grpc", "google.protobuf"} & set(modules)


@pytest.mark.parametrize(
    ("options", "says"),
    [
        ({"url": "http://me:hunter2@localhost"}, "without user"),
        ({"api_key": "hunter2\nx"}, "ASCII"),
        ({"url": "http://localhost", "tls": True}, "use https"),
        ({"url": "https://localhost", "tls": {"ca_file": "nothing.pem"}}, "cannot be used"),
        ({"codec": "a:hunter2"}, "openssl rand"),
        ({"address": "localhost:9000"}, "unknown option"),
        ({"url": None}, "set BATON_URL"),
    ],
)
def test_bad_options_are_refused_without_showing_secrets(options, says, monkeypatch):
    monkeypatch.setenv("BATON_ADDRESS", "localhost:9001")
    monkeypatch.delenv("BATON_URL", raising=False)

    with pytest.raises(BatonError, match=re.escape(says)) as raised:
        Client(**{"url": "http://localhost", **options})

    assert "hunter2" not in str(raised.value)
