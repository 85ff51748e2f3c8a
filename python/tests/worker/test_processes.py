import os
import signal
import subprocess
import sys
from pathlib import Path

import pytest
import worker_tasks as tasks
from clients.peers import noted
from worker_tasks import is_alive, until

from batonq import Client, JobFailedError, task

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="reads /proc")

COMMAND = [sys.executable, "-m", "batonq", "worker"]
HERE = Path(__file__).parent


@pytest.fixture
def worker(baton):
    with subprocess.Popen([*COMMAND, "worker_tasks.py"], cwd=HERE) as process:
        yield process
        process.kill()


def test_a_handler_that_holds_the_gil_keeps_its_lease(worker):
    seconds = 60 if os.environ.get("BATON_TEST_SIZE") == "full" else 12

    assert tasks.hold_gil.enqueue(seconds).result(120) == 1


def test_a_timeout_says_that_the_worker_is_blocked(worker):
    job = tasks.hold_gil.using(attempt_timeout=6, cancel_grace=0, max_attempts=1).enqueue(600)

    with pytest.raises(JobFailedError, match="a handler has blocked the worker"):
        job.result(60)


@pytest.mark.skipif(os.environ.get("BATON_TEST_SIZE") != "full", reason="takes 100 leases")
def test_a_deadlocked_worker_loses_its_jobs(baton):
    with subprocess.Popen([*COMMAND, "worker_tasks", "--lease=2s"], cwd=HERE) as process:
        try:
            job = tasks.hold_gil.enqueue(600)
            until(lambda: job.get().started_at)
            baton.worker([task(lambda seconds: 0, name="hold_gil")])

            assert job.result(300) == 0
        finally:
            process.kill()


@pytest.mark.parametrize("number", [signal.SIGKILL, signal.SIGSTOP])
def test_the_link_does_not_keep_the_jobs_of_a_process_that_cannot_run(baton, worker, number):
    job = tasks.hang_once.enqueue()
    until(lambda: job.get().progress)

    worker.send_signal(number)
    baton.worker([tasks.hang_once])

    assert job.result(60) >= 2
    assert job.get().failure_count == 0


def test_a_killed_link_is_replaced(worker):
    job = tasks.hang_once.enqueue()
    until(lambda: job.get().progress)

    os.kill(tasks.child_of(worker.pid), signal.SIGKILL)

    assert job.result(60) == 2


def test_a_handler_can_fork(worker):
    assert tasks.fork_pool.enqueue().result(60) == [1, 2]
    assert tasks.fork_isolated.enqueue().result(60) == [1, 2]
    assert worker.poll() is None


def test_isolated_processes_are_reused_and_recycled(baton):
    baton.worker([tasks], jobs_per_process=2)

    pids = [(job := tasks.own_pid.enqueue()).result(60) for _ in range(3)]

    assert os.getpid() != pids[0] == pids[1] != pids[2]
    until(lambda: not is_alive(pids[0]))
    assert [line.message for line in until(lambda: list(job.logs()))] == ["from a process"]


@pytest.mark.parametrize("limit", [{"jobs_per_process": 1}, {"megabytes_per_process": 1}, {}])
def test_an_isolated_process_ends_cleanly(baton, tmp_path, limit):
    worker = baton.worker([tasks], **limit)
    tasks.say_goodbye.enqueue(str(tmp_path / "goodbye")).result(60)

    if not limit:
        worker.drain()

    until((tmp_path / "goodbye").exists)


def test_an_exit_in_a_child_task_fails_only_its_job(worker):
    with pytest.raises(JobFailedError, match="SystemExit"):
        tasks.exit_in_child.enqueue().result(60)

    assert tasks.hold_gil.enqueue(0).result(60) == 1
    assert worker.poll() is None


SHARED_LOOP = """
import asyncio, batonq, worker_tasks
async def application():
    async with batonq.Worker([worker_tasks.exit_in_child]):
        await asyncio.Event().wait()
asyncio.run(application())
"""


def test_an_exit_that_ends_the_loop_of_an_application_is_logged_with_its_line(baton):
    tasks.exit_in_child.enqueue()
    command = [sys.executable, "-c", SHARED_LOOP]

    ended = subprocess.run(command, cwd=HERE, capture_output=True, text=True, timeout=120)

    assert "sys.exit(0)" in ended.stderr.partition("has ended the event loop")[2]


def test_a_signal_handler_of_the_program_can_exit(worker):
    tasks.exit_on_signal.enqueue().result(60)

    worker.send_signal(signal.SIGUSR1)

    assert worker.wait(120) == 3


def test_a_failed_import_reaches_sentry_with_its_job(baton, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.syspath_prepend(HERE.parent)
    baton.worker([tasks], setup="worker_tasks:fail_after_sentry")
    job = tasks.own_pid.using(max_attempts=1).enqueue()

    with pytest.raises(JobFailedError, match="ImportError"):
        job.result(60)

    assert len(noted("events", job=job.id)) == 1


def test_a_segmentation_fault_fails_one_job_and_shows_its_line(baton):
    baton.worker([tasks])

    with pytest.raises(JobFailedError) as failure:
        tasks.crash.enqueue().result(60)

    assert failure.value.error.code == "process_crashed"
    assert "worker_tasks.py" in failure.value.error.stack
    assert tasks.own_pid.enqueue().result(60)


@pytest.mark.parametrize("end", ["cancel", "kill"])
def test_an_isolated_attempt_leaves_no_process(worker, end):
    job = tasks.stubborn.enqueue()
    pids = until(lambda: job.get().progress)
    assert all(map(is_alive, pids))

    job.cancel() if end == "cancel" else worker.kill()

    until(lambda: not any(map(is_alive, pids)))


@pytest.mark.parametrize("parent", [tasks.enqueue_next, tasks.enqueue_isolated])
def test_a_handler_enqueues_in_the_namespace_of_its_worker(baton, parent):
    client = Client(namespace=f"{baton.namespace}-other")
    baton.worker([tasks], namespace=client.namespace)

    next_id = client.enqueue(parent).result(60)

    assert client.job(next_id).result(60) == 1


@pytest.mark.parametrize(
    ("arguments", "said"),
    [
        ("missing", 'cannot find the module "missing"'),
        ("json", "has found none"),
        ("worker_tasks --slots 0", "slots must be 1 to 10000, got 0"),
        ("worker_tasks --address grpc://127.0.0.1:1", "address must be host:port"),
        ("worker_tasks --queues é", "invalid_argument"),
    ],
)
def test_the_command_explains_a_mistake(baton, arguments, said):
    command = [*COMMAND, *arguments.split()]

    ended = subprocess.run(command, cwd=HERE, capture_output=True, text=True, timeout=60)

    assert ended.returncode == 1
    assert said in ended.stderr
    assert "Traceback" not in ended.stderr


LISTENING_TASKS = """
import socketserver, threading
from batonq import task

server = socketserver.TCPServer(("127.0.0.1", 0), socketserver.BaseRequestHandler)
threading.Thread(target=server.serve_forever).start()

@task
def add(x: int, y: int) -> int:
    return x + y
"""


def test_a_refused_worker_exits_although_its_module_has_started_a_thread(baton, tmp_path):
    (tmp_path / "shop.py").write_text(f'{LISTENING_TASKS}add.schedule(cron="61 * * * *")')
    command = [*COMMAND, "shop.py", "--metrics-port", "0"]

    ended = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, timeout=60)

    assert ended.returncode == 1
    assert "invalid_argument" in ended.stderr
