"""What differs on macOS and Windows, as far as Linux can run it."""

import os
import signal
import subprocess
import sys

import pytest

from batonq.operating_system import is_suspended


@pytest.mark.parametrize("system", sorted({sys.platform, "darwin"}))
def test_a_suspended_worker_is_noticed(system):
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE) as child:
        before = is_suspended(child.pid, True, system)
        child.send_signal(signal.SIGSTOP)
        os.waitpid(child.pid, os.WUNTRACED)
        after = is_suspended(child.pid, True, system)
        child.kill()

    assert (before, after) == (False, True)


@pytest.mark.parametrize("call", ["Worker([])", "embed_baton()"])
def test_windows_is_told_to_use_wsl(call):
    program = f"""if True:
        import sys, batonq, batonq.operating_system
        batonq.operating_system.IS_POSIX = False
        sys.modules["resource"] = None
        batonq.{call}"""

    ended = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True)

    assert "needs Linux or macOS; on Windows, use WSL" in ended.stderr
