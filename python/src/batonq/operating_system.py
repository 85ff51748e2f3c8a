"""How operating systems differ. Only this module asks which one runs; a house rule keeps it so."""

import os
import subprocess
import sys
from contextlib import suppress

from .errors import refuse

IS_POSIX = os.name == "posix"
"""Whether there are signals, forks and Unix sockets."""

_PS_SECONDS_MAX = 1


def require_posix(what: str) -> None:
    if not IS_POSIX:
        refuse(f"{what} needs Linux or macOS; on Windows, use WSL or a container")


def is_suspended(pid: int, is_silent: bool, system: str = sys.platform) -> bool:
    """Whether a process is stopped, as by SIGSTOP.

    Without /proc this needs to run `ps`, so it then checks only a process that `is_silent`.
    """
    with suppress(OSError, subprocess.TimeoutExpired):
        if system == "linux":
            with open(f"/proc/{pid}/stat", "rb") as file:
                return file.read().rpartition(b") ")[2].startswith(b"T")
        if is_silent:
            command = ["/bin/ps", "-o", "state=", "-p", str(pid)]
            state = subprocess.run(command, capture_output=True, timeout=_PS_SECONDS_MAX).stdout
            return state.strip().startswith(b"T")
    return False


def memory_limits() -> list[int]:
    """Returns the memory limits of the machine and the process in bytes. Negative: unlimited."""
    if not IS_POSIX:
        return []
    import resource

    limits = [resource.getrlimit(one)[0] for one in (resource.RLIMIT_AS, resource.RLIMIT_DATA)]
    return [os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES"), *limits]


def resident_bytes() -> int:
    """Returns the resident memory of this process. On macOS, returns its peak instead."""
    import resource

    with suppress(OSError), open("/proc/self/statm", "rb") as file:
        return int(file.read().split()[1]) * resource.getpagesize()
    return resource.getrusage(resource.RUSAGE_SELF).ru_maxrss
