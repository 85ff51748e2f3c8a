import os
import shutil
from pathlib import Path

import psycopg
import pytest

EXAMPLE = Path(__file__).parents[3] / "examples/django"
TESTS = """
import threading
from django.test import LiveServerTestCase
from .tasks import write_receipt

class Live(LiveServerTestCase):
    def test(self):
        write_receipt.enqueue(1)
        assert "baton-worker" not in [one.name for one in threading.enumerate()]
"""
UNDER_GEVENT = """
import sys, types
sys.modules["gevent.monkey"] = types.SimpleNamespace(is_module_patched=lambda name: True)
import shop.wsgi
"""


@pytest.fixture
def shop(database, tmp_path, monkeypatch):
    shutil.copytree(EXAMPLE, tmp_path, dirs_exist_ok=True)
    for name, value in psycopg.conninfo.conninfo_to_dict(database).items():
        monkeypatch.setenv("PGDATABASE" if name == "dbname" else f"PG{name.upper()}", value)
    return tmp_path / "shop"


def test_tests_start_no_worker_and_can_drop_their_database(shop, start):
    (shop / "tests.py").write_text(TESTS)

    assert "Ran 1 test" in start("manage.py", "test", "--noinput").finish()


def test_a_watched_worker_launches_a_server_only_for_other_settings(shop, start, monkeypatch):
    counting = "sh -c 'echo launch >> shop/launches; exec \"$@\"' sh"
    monkeypatch.setenv("BATON_TEST_COMMAND", f"{counting} {os.environ['BATON_TEST_COMMAND']}")
    worker = start("manage.py", "baton_worker", "--watch")
    worker.expect("is ready")
    assert (shop / "launches").read_text() == "launch\n"

    with (shop / "settings.py").open("a") as settings:
        settings.write('BATON["embed"] = {"settings": {"BATON_TYPO": "1"}}')

    worker.expect("BATON_TYPO: unknown setting")


def test_a_web_process_under_gevent_refuses_to_run_jobs(shop, start):
    start("-c", UNDER_GEVENT).expect("ImproperlyConfigured.*gevent")
