"""A module that only gathers tasks never uses their names, so its lazy imports never run."""

import json
import subprocess
import sys
from textwrap import dedent

import pytest

FILES = {
    "shop/__init__.py": "",
    "shop/billing.py": """
        from batonq import durable, task

        @task(isolate=True)
        def invoice() -> str:
            return "sent"

        @durable
        async def order(ctx) -> None:
            pass
        """,
    "shop/nightly.py": """
        from shop.billing import invoice

        invoice.schedule(name="nightly", cron="0 3 * * *")
        """,
    "shop/unrelated.py": "",
}
PLAIN = "import shop.nightly\nimport shop.unrelated\nfrom shop.billing import invoice, order\n"
LAZY = "".join(f"lazy {line}\n" for line in PLAIN.splitlines())
SHOW = "print(json.dumps({one.name: list(one.schedules) for one in found}))"
FOUND = {"invoice": ["nightly"], "order": []}


@pytest.fixture
def project(tmp_path):
    def write(files):
        for name, text in {**FILES, **files}.items():
            (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
            (tmp_path / name).write_text(dedent(text))
        return tmp_path

    return write


def run(folder, program, *flags):
    command = [sys.executable, "-B", *flags, "-c", f"import json\n{dedent(program)}\n{SHOW}"]
    return subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)


IN_APP = "import app; from batonq.worker.settings import tasks_in; found = list(tasks_in([app]))"


@pytest.mark.parametrize(
    ("app", "flags"),
    [
        (PLAIN, ()),
        (LAZY, ()),
        (f"__lazy_modules__ = ['shop.nightly', 'shop.unrelated', 'shop.billing']\n{PLAIN}", ()),
        (PLAIN, ("-X", "lazy_imports=all")),
    ],
    ids=["eager", "keyword", "list", "switch"],
)
def test_tasks_workflows_and_schedules_are_found(project, app, flags):
    ran = run(project({"app.py": app}), IN_APP, *flags)

    assert (ran.stderr, json.loads(ran.stdout or "null")) == ("", FOUND)


def test_an_import_that_fails_stops_the_worker(project):
    ran = run(project({"app.py": f"{LAZY}lazy from refunds import refund\n"}), IN_APP)

    assert (ran.returncode, ran.stdout) == (1, "")
    assert "No module named 'refunds'" in ran.stderr


def test_django_follows_lazy_imports_through_a_package_of_tasks(project):
    folder = project(
        {
            "shop/tasks/__init__.py": "lazy from . import outer",
            "shop/tasks/outer.py": "lazy import shop.tasks.inner",
            "shop/tasks/inner.py": LAZY,
        }
    )
    program = """
        import django
        from django.conf import settings

        settings.configure(INSTALLED_APPS=["shop"])
        django.setup()
        from batonq.django.worker import discover

        found = discover([])
        """

    ran = run(folder, program)

    assert (ran.stderr, json.loads(ran.stdout or "null")) == ("", FOUND)


@pytest.mark.parametrize("flags", [(), ("-X", "lazy_imports=all")], ids=["keyword", "switch"])
def test_a_worker_runs_a_lazily_imported_task_in_a_process(baton, project, flags):
    # No worker is given this module, so its own lazy import may fail.
    billing = f"lazy import not_installed\n{dedent(FILES['shop/billing.py'])}"
    folder = project({"app.py": LAZY, "shop/billing.py": billing})
    command = [sys.executable, "-B", *flags, "-m", "batonq", "worker", "app"]

    with subprocess.Popen(command, cwd=folder, stderr=subprocess.PIPE, text=True) as worker:
        try:
            assert any("connected to" in line for line in worker.stderr)
            assert baton.client.enqueue("invoice", {}).result(120) == "sent"
        finally:
            worker.kill()
