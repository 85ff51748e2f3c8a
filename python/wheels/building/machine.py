"""The platform of this machine, in the terms of npm and of wheels."""

import platform
import re
import sys
from collections.abc import Iterable
from pathlib import Path

# The oldest manylinux whose libstdc++ is new enough for Node.
_GLIBC_MINOR_MIN = 28


def for_npm() -> dict[str, str]:
    cpu = {"x86_64": "x64", "aarch64": "arm64"}.get(platform.machine())
    if cpu is None or platform.libc_ver()[0] != "glibc":
        sys.exit(
            "Baton's server wheel needs Linux with glibc, on x86-64 or ARM64. Install batonq "
            "without this extra, and the command baton with npm: see docs/install.md."
        )
    return {"os": "linux", "cpu": cpu, "libc": "glibc"}


def tag(files: Iterable[Path]) -> str:
    """By the newest version of glibc that a program or library names (PEP 600)."""
    minors = [_GLIBC_MINOR_MIN]
    for content in map(Path.read_bytes, files):
        if content.startswith(b"\x7fELF"):
            minors += map(int, re.findall(rb"GLIBC_2\.(\d+)", content))
    return f"manylinux_2_{max(minors)}_{platform.machine()}"
