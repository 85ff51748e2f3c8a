import os
import signal
import subprocess
import sys
from contextlib import suppress
from pathlib import Path

import pytest

pytest.importorskip("django", "6", reason="django.tasks needs Django 6, and so Python 3.12")

HERE = Path(__file__).parent


@pytest.mark.parametrize("vendor", ["postgresql", "sqlite"])
def test_a_view_enqueues_in_its_transaction_and_a_killed_worker_loses_nothing(
    baton, request, tmp_path, vendor
):
    environment = {
        **os.environ,
        "PYTHONPATH": os.pathsep.join(map(str, [HERE / "django_project", HERE.parent])),
        "DJANGO_SETTINGS_MODULE": "shop.settings",
        "SHOP_DATABASE": request.getfixturevalue("database") if vendor == "postgresql" else "",
    }
    program = "import django; django.setup(); import scenario; scenario.main()"

    command = [sys.executable, "-c", program]
    with subprocess.Popen(command, cwd=tmp_path, env=environment, start_new_session=True) as child:
        try:
            assert child.wait() == 0
        finally:
            with suppress(ProcessLookupError):  # After a timeout, its workers are left.
                os.killpg(child.pid, signal.SIGKILL)
