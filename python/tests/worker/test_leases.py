"""An expired lease is a suspicion, not a verdict. See docs/adr/0035."""

import asyncio
import os
import signal
from collections import Counter
from contextlib import ExitStack, contextmanager
from threading import Event
from types import SimpleNamespace
from urllib.parse import quote

import pytest
from clients.peers import listed, typescript, until
from relay import Relay

from batonq import BatchItem, BatonError, Client, Worker, current_job, current_step, durable, task
from batonq.link import lease as lease_module
from batonq.link.lease import Lease

EXPIRED = "the lease has expired"


@pytest.fixture(scope="module")
def cluster():
    """Two servers, which reach their database through a relay."""
    with ExitStack() as stack:
        postgres = stack.enter_context(typescript("postgres"))
        path = f"{postgres['host']}/.s.PGSQL.{postgres.get('port', 5432)}"
        database = stack.enter_context(Relay(path))
        login = f"{postgres['user']}:{quote(postgres['password'], safe='')}"
        url = f"postgres://{login}@{database.address}/{postgres['database']}"
        servers = [stack.enter_context(typescript("bare server", url)) for _ in range(2)]
        yield SimpleNamespace(database=database, servers=servers)


class Work:
    """Code that counts its starts, and runs until it is released."""

    def __init__(self):
        self.starts = Counter()
        self.released = Event()

    def block(self, name):
        self.starts[name] += 1
        self.released.wait(200)
        return "done"

    def spin(self, name):
        self.starts[name] += 1
        # An interruption reaches a thread only between two blocking calls.
        while not self.released.wait(0.02):
            pass
        return "done"

    async def wait(self, name):
        self.starts[name] += 1
        while not self.released.is_set():
            await asyncio.sleep(0.02)
        return "done"

    def watch(self, name, context):
        self.starts[name] += 1
        while not context.stop_reason:
            if self.released.wait(0.02):
                return "done"
        return "half done"


@pytest.fixture
def work():
    own = Work()
    yield own
    own.released.set()


@contextmanager
def working(tasks, **options):
    with Worker(list(tasks), lease="2s", slots=20, **options) as worker:
        try:
            yield worker
        finally:
            worker.stop()


def client_of(server):
    return Client(url=f"http://127.0.0.1:{server['httpPort']}", namespace=os.urandom(6).hex())


def relay_to(baton):
    return Relay(int(baton.address.rpartition(":")[2]))


def test_a_database_stall_repeats_only_the_code_that_relies_on_an_abort(cluster, work, caplog):
    server, early = cluster.servers[0], Work()

    def blocks(name: str) -> str:
        return work.block(name)

    def spins(name: str) -> str:
        return work.spin(name)

    async def waits(name: str) -> str:
        return await work.wait(name)

    def watches(name: str) -> str:
        return work.watch(name, current_job())

    def watches_an_item(items: list[BatchItem[str, str]]) -> None:
        for item in items:
            item.succeed(work.watch(item.input, item.job))

    async def blocking_step(ctx, name: str) -> str:
        return await ctx.step("work", lambda: work.block(name))

    async def waiting_step(ctx, name: str) -> str:
        return await ctx.step("work", work.wait, name)

    async def watching_step(ctx, name: str) -> str:
        return await ctx.step("work", lambda: work.watch(name, current_step()))

    async def goes_on_in_the_stall(ctx, name: str) -> str:
        await ctx.step("first", lambda: early.block(name))
        return await ctx.step("charge", lambda: work.block(name), idempotent=False)

    ordered = [{"key": "${input.name}", "ordered": True}]
    aborting = {"abort_on_lease_expiry": True}
    kept = [
        task(waits, name="kept-async"),
        task(watches, name="kept-thread"),
        durable(waiting_step, name="kept-async-step"),
        durable(watching_step, name="kept-thread-step"),
        durable(goes_on_in_the_stall, name="kept-next-step"),
        task(blocks, name="plain", max_attempts=1),
        task(blocks, name="at-most-once", idempotent=False),
        task(blocks, name="ordered", limits=ordered),
        task(waits, name="opted-out", abort_on_lease_expiry=False),
        durable(blocking_step, name="thread-step", **aborting),
        durable(waiting_step, name="opted-out-step", abort_on_lease_expiry=False),
    ]
    aborted = [
        task(waits, name="async", max_attempts=1, **aborting),
        task(watches, name="watching", **aborting),
        task(spins, name="interrupted", max_attempts=1, **aborting),
        task(watches_an_item, name="batch", batch={"size": 2}, **aborting),
        durable(waiting_step, name="async-step", **aborting),
        durable(watching_step, name="watching-step", **aborting),
    ]
    client = client_of(server)
    address = f"127.0.0.1:{server['grpcPort']}"

    with working([*kept, *aborted], address=address, namespace=client._api.settings.namespace):
        bound = [one.using(client=client) for one in (*kept, *aborted)]
        handles = [(getattr(one, "start", None) or one.enqueue)(one.name) for one in bound]
        until(lambda: len(work.starts) + len(early.starts) == len(handles))
        with cluster.database.stalled():
            until(lambda: EXPIRED in caplog.text)
            early.released.set()
        until(lambda: all(work.starts[one.name] > 1 for one in aborted))
        work.released.set()

        assert {handle.result(60) for handle in handles} == {"done"}
    assert {one.name: work.starts[one.name] for one in kept} == {one.name: 1 for one in kept}


def test_the_calls_of_handlers_wait_through_a_stall_and_take_effect_once(cluster, work):
    server, children = cluster.servers[0], Counter()
    client = client_of(server)
    settings = client._api.settings

    @task
    def child(name: str) -> None:
        children[name] += 1

    def submits(name: str) -> str:
        work.block(name)
        return child.using(client=client).enqueue(name).id

    def submits_for_an_item(items: list[BatchItem[str, str]]) -> None:
        for item in items:
            work.block(item.input)
            keyed = child.using(client=client, idempotency_key=item.job.idempotency_key)
            item.succeed(keyed.enqueue(item.input).id)

    async def submits_in_a_step(ctx, name: str) -> str:
        return await ctx.step("submit", submits, name, max_attempts=1)

    def gives_up(name: str) -> str:
        try:
            return submits(name)
        except BatonError:
            work.starts["has given up"] += 1
            return "gave up"

    waiting = [
        task(submits, name="first", max_attempts=1),
        task(submits, name="second", max_attempts=1),
        task(submits_for_an_item, name="batch", batch={"size": 1}, max_attempts=1),
        durable(submits_in_a_step, name="step"),
    ]
    released = task(gives_up, name="aborting", abort_on_lease_expiry=True)
    address = f"127.0.0.1:{server['grpcPort']}"

    with Worker([child, *waiting, released], slots=20, address=address, namespace=client.namespace):
        bound = [one.using(client=client) for one in (*waiting, released)]
        handles = [(getattr(one, "start", None) or one.enqueue)(one.name) for one in bound]
        until(lambda: len(work.starts) == len(handles))
        # The option `timeout` would turn the waiting off, and its default makes the test slow.
        settings.timeout_seconds = 0.6
        with cluster.database.stalled():
            work.released.set()
            until(lambda: work.starts["has given up"])
            with pytest.raises(BatonError):
                child.using(client=client).enqueue("outsider")
        settings.timeout_seconds = 30

        for handle in handles[:-1]:
            client.job(handle.result(60)).result(60)
    assert {one.name: children[one.name] for one in waiting} == {one.name: 1 for one in waiting}


@pytest.mark.parametrize("way", ["list", "url"])
def test_a_frozen_server_beside_a_healthy_one_costs_no_job(cluster, work, way):
    @task(idempotent=False)
    async def charge() -> str:
        return await work.wait("charge")

    @task
    def probe() -> None:
        pass

    with ExitStack() as stack:
        if way == "list":
            relays = [stack.enter_context(Relay(one["grpcPort"])) for one in cluster.servers]
            address = ",".join(relay.address for relay in relays)
        else:
            relays = [stack.enter_context(Relay(*(one["httpPort"] for one in cluster.servers)))]
            address = f"http://{relays[0].address}"
        namespace = os.urandom(6).hex()
        stack.enter_context(working([charge, probe], address=address, namespace=namespace))
        frozen, healthy = cluster.servers[:: 1 if relays[0].connection_count else -1]
        client = Client(url=f"http://127.0.0.1:{healthy['httpPort']}", namespace=namespace)
        job = client.enqueue(charge)
        until(lambda: work.starts)

        os.kill(frozen["pid"], signal.SIGSTOP)
        stack.callback(os.kill, frozen["pid"], signal.SIGCONT)
        client.enqueue(probe).result(60)
        work.released.set()

        assert (job.result(60), job.get().attempt) == ("done", 1)


def test_a_cut_off_async_handler_is_cancelled_before_its_job_starts_elsewhere(baton, work):
    events = []

    @task(abort_on_lease_expiry=True)
    async def exclusive() -> None:
        events.append("start")
        try:
            await work.wait("exclusive")
        finally:
            events.append("end")

    with relay_to(baton) as network, working([exclusive], address=network.address):
        job = exclusive.enqueue()
        until(lambda: events)
        with network.stalled():
            baton.worker([exclusive])
            until(lambda: work.starts["exclusive"] == 2)
            work.released.set()
            job.result(60)

    assert events == ["start", "end", "start", "end"]


@pytest.mark.parametrize("is_step", [False, True])
def test_a_reassigned_job_waits_for_its_abandoned_handler(baton, work, is_step):
    @task
    def handler() -> str:
        return work.block("stuck")

    @durable
    async def function(ctx) -> str:
        return await ctx.step("work", lambda: work.block("stuck"))

    def job():
        return listed(baton)[0]

    with relay_to(baton) as network, working([handler, function], address=network.address):
        handle = function.start() if is_step else handler.enqueue()
        until(lambda: work.starts)
        with network.stalled():
            until(lambda: job()["state"] != "running")
        until(lambda: job()["attempt"] > 1 and job()["state"] != "running")

        assert work.starts["stuck"] == 1
        work.released.set()
        assert handle.result(60) == "done"


def test_a_draining_worker_outlasts_an_outage_of_all_servers(cluster, work, caplog):
    @task(idempotent=False)
    async def charge() -> str:
        return await work.wait("charge")

    server = cluster.servers[0]
    client = client_of(server)
    namespace = client._api.settings.namespace
    address = f"127.0.0.1:{server['grpcPort']}"

    with working([charge], address=address, namespace=namespace) as worker:
        job = client.enqueue(charge)
        until(lambda: work.starts)
        worker.drain()
        until(lambda: worker._runner.is_draining)
        with ExitStack() as frozen:
            for one in cluster.servers:
                os.kill(one["pid"], signal.SIGSTOP)
                frozen.callback(os.kill, one["pid"], signal.SIGCONT)
            # A try to reconnect gives up well after the lease has expired.
            until(lambda: EXPIRED in caplog.text and "the server does not answer\n" in caplog.text)
        work.released.set()

        assert (job.result(60), work.starts["charge"]) == ("done", 1)


def test_an_orphaned_worker_aborts_every_task(baton, work):
    @task
    def spin() -> int:
        work.starts["spin"] += 1
        while current_job().attempt == 1 and not work.released.wait(0.02):
            pass
        return current_job().attempt

    runner = baton.worker([spin])._runner
    job = spin.enqueue()
    until(lambda: work.starts)

    # What its link says after five minutes.
    runner.loop.call_soon_threadsafe(runner.on_lease_expired, True)

    assert (job.result(60), job.get().failure_count) == (2, 0)


def test_only_silence_makes_a_worker_an_orphan(monkeypatch):
    clock, told = SimpleNamespace(at=1_000), []
    monkeypatch.setattr(lease_module, "now", lambda: clock.at)
    lease = Lease(lambda: 7, told.append)
    lease.confirm(clock.at + 7)

    for _ in range(100):
        clock.at += 8
        lease.renew(clock.at + 7)
    assert (told, lease.is_valid, lease.is_in_contact) == ([False], False, True)

    clock.at += 300
    lease.check()
    lease.check()
    assert (told, lease.is_in_contact) == ([False, True], False)


@pytest.mark.parametrize("define", [task, durable])
def test_the_option_is_a_bool_that_stays_in_the_worker(define):
    async def code(ctx) -> None:
        pass

    assert "abortOn" not in str(define(code, abort_on_lease_expiry=True).definition())
    with pytest.raises(BatonError, match="abort_on_lease_expiry must be a bool"):
        define(code, abort_on_lease_expiry="no")
