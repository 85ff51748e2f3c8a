import os
import signal
import subprocess
import sys
from contextlib import suppress
from pathlib import Path

import pytest

pytest.importorskip("django", "5.2")

HERE = Path(__file__).parent


def run(*arguments, folder, database=""):
    environment = {
        **os.environ,
        "PYTHONPATH": os.pathsep.join(map(str, [HERE / "django_project", HERE.parent])),
        "DJANGO_SETTINGS_MODULE": "shop.settings",
        "SHOP_DATABASE": database,
    }
    command = [sys.executable, *arguments]
    with subprocess.Popen(command, cwd=folder, env=environment, start_new_session=True) as child:
        try:
            assert child.wait() == 0
        finally:
            with suppress(ProcessLookupError):  # After a timeout, its workers are left.
                os.killpg(child.pid, signal.SIGKILL)


@pytest.mark.timeout(600)  # It starts Django many times.
@pytest.mark.parametrize("vendor", ["postgresql", "sqlite"])
def test_a_view_enqueues_in_its_transaction_and_a_killed_worker_loses_nothing(
    baton, request, tmp_path, vendor
):
    database = request.getfixturevalue("database") if vendor == "postgresql" else ""
    program = "import django; django.setup(); import scenario; scenario.main()"

    run("-c", program, folder=tmp_path, database=database)


@pytest.mark.parametrize("vendor", ["postgresql", "sqlite"])
def test_signals_messages_and_events_are_rolled_back_with_atomic(baton, request, tmp_path, vendor):
    database = request.getfixturevalue("database") if vendor == "postgresql" else ""
    program = "import django; django.setup(); import scenario; scenario.messages()"

    run("-c", program, folder=tmp_path, database=database)


def test_a_task_that_is_found_by_its_path_brings_its_queue_unless_a_flag_names_them(
    baton, tmp_path
):
    run("-c", "import django; django.setup(); import scenario; scenario.queues()", folder=tmp_path)


def test_eager_tasks_run_in_a_test_case(tmp_path):
    run("-m", "django", "test", "shop.tests", folder=tmp_path)


def test_the_lookup_of_paths_returns_its_connection_to_a_pool(baton, tmp_path):
    program = """
import django; django.setup()
from django.db import connection
from batonq.django import outbox, path_lookup

outbox.install(connection)
connection.pool = object()
lookup = path_lookup.PathLookup([])
lookup.stopping.set()
lookup.wait_for_tasks()
assert connection.connection is None
"""
    run("-c", program, folder=tmp_path)


def test_a_database_without_an_outbox_names_the_setting_that_avoids_it(tmp_path):
    program = """
import django; django.setup()
import pytest
from django.core.exceptions import ImproperlyConfigured
from django.db import connection
from batonq.django import outbox

connection.vendor = "mysql"
with pytest.raises(ImproperlyConfigured, match='BATON = {"transactional": False}'):
    outbox.find("any")
"""
    run("-c", program, folder=tmp_path)


def test_a_client_that_cannot_join_the_transaction_is_refused(baton, tmp_path):
    program = """
import django; django.setup()
import os, pytest
from django.db import connection, transaction
from batonq import BatonError, Client, configure
from batonq.django import outbox

outbox.install(connection)
url = os.environ["BATON_URL"]
configure(url=url)
with transaction.atomic():
    for other in (Client(namespace="other"), Client(url=url + "/other")):
        with pytest.raises(BatonError, match=r"transaction.on_commit\\(\\)"):
            other.enqueue("mail", None)
    for same in (url + "/", url.removeprefix("http://"), f"{url}/other,{url}"):
        assert Client(url=same).enqueue("mail", None).id.startswith("outbox-")
"""
    run("-c", program, folder=tmp_path)
