import os
import signal

from batonq import Client

from .program import until

TASKS = """
import os
from batonq import current_job, task

@task
def version(waits: bool = False) -> int:
    while waits and not os.path.exists("go"):
        open("began", "w").close()
        current_job().sleep(0.05)
    return %s
"""
SWALLOWS_SIGTERM = """
import signal, time
caught = []
signal.signal(signal.SIGTERM, lambda *_: caught.append(True))
print("importing")
while not caught:
    time.sleep(0.05)
"""


def save(file, text):
    """As editors do, by a rename. All versions have the same time, which fools cached bytecode."""
    (draft := file.with_suffix(".tmp")).write_text(text)
    os.utime(draft, (1e9, 1e9))
    draft.replace(file)


def test_a_watched_worker_reloads_drains_and_survives_syntax_errors(baton, start, tmp_path):
    save(file := tmp_path / "tasks.py", TASKS % "(")
    worker = start("-m", "batonq", "worker", "tasks", "--watch")
    worker.expect("SyntaxError")
    save(file, TASKS % 1)
    worker.expect("is ready")
    running = baton.client.enqueue("version", {"waits": True})
    until((tmp_path / "began").exists)

    save(file, TASKS % 2)
    worker.expect("Reloaded")
    assert [baton.client.enqueue("version", {}).result() for _ in range(5)] == [2] * 5
    save(file, TASKS % "(")
    worker.expect("Jobs wait")
    waiting = baton.client.enqueue("version", {})
    save(file, TASKS % 3)
    assert waiting.result() == 3
    worker.expect("Reloaded")

    os.killpg(worker.pid, signal.SIGINT)
    worker.expect("shutting down")
    (tmp_path / "go").touch()
    worker.finish()
    assert running.result() == 1


def test_a_linked_package_that_a_job_imports_is_watched(baton, start, tmp_path, monkeypatch):
    (source := tmp_path / ".elsewhere").mkdir()
    (installed := tmp_path / "site-packages").mkdir()
    (installed / "linked").symlink_to(source)
    monkeypatch.setenv("PYTHONPATH", str(installed), prepend=os.pathsep)
    save(tmp_path / "tasks.py", TASKS % "__import__('linked').VERSION")
    start("-m", "batonq", "worker", "tasks", "--watch").expect("is ready")

    def result_after_saving(version):
        save(source / "__init__.py", f"VERSION = {version}")
        return baton.client.enqueue("version", {}).result()

    assert result_after_saving(1) == 1
    until(lambda: result_after_saving(22) == 22)


def test_a_worker_ends_although_an_import_has_caught_its_signal(baton, start, tmp_path):
    save(tmp_path / "tasks.py", SWALLOWS_SIGTERM + TASKS % 1)
    worker = start("-m", "batonq", "worker", "tasks", "--watch")
    worker.expect("importing")

    worker.terminate()

    worker.finish()


def test_dev_runs_what_init_writes_and_leaves_nothing(database, start, monkeypatch):
    monkeypatch.setenv("DATABASE_URL", database)
    start("-m", "batonq", "init").finish()
    dev = start("-m", "batonq", "dev", "--http-port=0", "--grpc-port=0")

    with Client(url=dev.expect("is ready.* (http.*)/ui/")[1]) as client:
        assert client.runs.start("welcome", {"name": "Ada"}).result() == "HELLO, ADA!"
    dev.kill()
    dev.stdout.read()


def test_init_overwrites_nothing(start, tmp_path):
    (own := tmp_path / "test_baton_tasks.py").write_text("mine")

    start("-m", "batonq", "init").expect("already exists")

    assert [*tmp_path.iterdir()] == [own]
    assert own.read_text() == "mine"
