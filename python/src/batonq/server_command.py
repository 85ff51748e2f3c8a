"""Finds the command `baton`."""

import os
import shlex
import shutil
from contextlib import suppress
from importlib import import_module
from pathlib import Path

from .errors import BatonError


class _NotInstalled(BatonError, RuntimeError):
    pass


def baton_command() -> list[str]:
    """Finds `baton` in `BATON_TEST_COMMAND`, the wheel `batonq-server`, node_modules or PATH."""
    if command := os.environ.get("BATON_TEST_COMMAND"):
        return shlex.split(command)
    with suppress(ImportError, AttributeError):  # An uninstall can leave its folder.
        return list(import_module("batonq_server").COMMAND)
    nearby = [str(folder / "node_modules" / ".bin") for folder in [Path.cwd(), *Path.cwd().parents]]
    if program := shutil.which("baton", path=os.pathsep.join([*nearby, *os.get_exec_path()])):
        return [program]
    raise _NotInstalled(
        "invalid_config",
        "Cannot start a server: the command baton is not on the PATH or in node_modules. "
        'Install it: pip install "batonq[server] @ git+URL_OF_BATON" (docs/install.md), '
        "or set BATON_TEST_COMMAND to its command.",
    )
