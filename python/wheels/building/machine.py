"""Platforms, in the terms of npm."""

import platform
import sys
from typing import NamedTuple

from .source import RELEASE


class Platform(NamedTuple):
    os: str
    cpu: str

    def __str__(self) -> str:
        return f"{self.os}-{self.cpu}"

    def fits(self, package: dict) -> bool:
        """Whether npm would install this entry of a lock file."""
        own = {"os": self.os, "cpu": self.cpu, "libc": "glibc"}
        return all(value in package.get(key, value) for key, value in own.items())


def host() -> Platform:
    cpu = {"x86_64": "x64", "aarch64": "arm64", "arm64": "arm64"}.get(platform.machine())
    if cpu is None or (sys.platform != "darwin" and platform.libc_ver()[0] != "glibc"):
        sys.exit(
            "Baton's server wheel needs macOS, or Linux with glibc, on x86-64 or ARM64. Install "
            "batonq without this extra, and the command baton with npm: see docs/install.md."
        )
    return Platform(sys.platform, cpu)


def target() -> Platform:
    return Platform(*RELEASE.split("-")) if RELEASE else host()
