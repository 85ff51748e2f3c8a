"""A reference to the absent secret fails its job, so only text has a length."""

import pytest

TASKS = """
from batonq import task

TEXT = "${secret.absent}"

@task(max_attempts=1)
def size(text: str) -> int:
    return len(text)

@task(max_attempts=1)
def relay() -> int:
    return size.enqueue(TEXT).result()

@task(isolate=True, max_attempts=1)
def apart() -> int:
    return size.enqueue(TEXT).result()

def show():
    print("sizes", [job.result() for job in (size.enqueue(TEXT), relay.enqueue(), apart.enqueue())])
"""
SETTINGS = 'INSTALLED_APPS = ["batonq.django"]; BATON = {"embed": True}'


@pytest.fixture(autouse=True)
def project(baton, tmp_path):
    (tmp_path / "forms.py").write_text(TASKS)


def test_text_stays_text_in_clients_and_handlers(start):
    code = "import batonq, forms; batonq.embed_baton(tasks=[forms]); forms.show()"

    assert "sizes [16, 16, 16]" in start("-c", code).finish()


def test_text_stays_text_under_django(start, monkeypatch, tmp_path):
    database = {"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": "db"}}
    (tmp_path / "settings.py").write_text(f"{SETTINGS}; DATABASES = {database}")
    monkeypatch.setenv("DJANGO_SETTINGS_MODULE", "settings")
    start("-m", "django", "baton_worker", "--no-relay", "forms").expect("Queues")

    code = "import django, forms; django.setup(); forms.show()"
    assert "sizes [16, 16, 16]" in start("-c", code).finish()


def test_text_stays_text_in_django_tasks(start, monkeypatch, tmp_path):
    pytest.importorskip("django.tasks")
    (tmp_path / "settings.py").write_text(
        'INSTALLED_APPS = ["batonq.django"]\n'
        'TASKS = {"default": {"BACKEND": "batonq.django.BatonBackend"}}\n'
        'DATABASES = {"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": "db"}}'
    )
    (tmp_path / "mail.py").write_text(
        "from django.tasks import task\n@task\ndef size(text): return len(text)"
    )
    monkeypatch.setenv("DJANGO_SETTINGS_MODULE", "settings")
    start("-m", "django", "migrate").finish()
    start("-m", "django", "baton_worker", "--source=shop", "--prune", "mail").expect("Queues")

    code = """
import django; django.setup()
import batonq, mail
job = batonq.Client().job(mail.size.enqueue("${secret.absent}").id)
print("got", job.result(), job.get().max_attempts)
"""
    assert "got 16 10" in start("-c", code).finish()
