"""Lays out a wheel's programs and libraries, and checks that its platform can load them."""

import posixpath
import re
import sys
from collections.abc import Container
from pathlib import Path

from . import binaries, machine

# The oldest manylinux whose libstdc++ is new enough for Node.
_GLIBC_MINOR_MIN = 28
_OF_THE_SYSTEM = re.compile(
    r"/usr/lib/|/System/Library/|ld-linux"
    r"|lib(atomic|c|dl|gcc_s|m|pthread|resolv|rt|stdc\+\+|util)\.so"
)
_POSTGRES_LIBRARY = re.compile(r"/native/lib/lib[^/]+$")


def lay_out(files: dict[str, Path], folder: Path) -> str:
    """Writes the files, and returns the wheel's platform tag.

    A wheel has no links, and its folder may be read-only. So each of PostgreSQL's libraries is
    written under just the names by which something loads it.
    """
    target, oldest = machine.target(), (0, 0)
    names = [name for name in files if not _POSTGRES_LIBRARY.search(name)]
    for name in names:
        content = binaries.thin(files[name].read_bytes(), target.cpu)
        if binary := binaries.read(content):
            if binary.platform != target:
                sys.exit(f"{name} is for {binary.platform}, but the wheel is for {target}.")
            oldest = max(oldest, binary.oldest)
            needed = {_find(it, name, binary, files) for it in binary.libraries}
            names += sorted(needed - {None, *names})
        (file := folder / name).parent.mkdir(parents=True, exist_ok=True)
        file.write_bytes(content)
        file.chmod(0o755 if binary else files[name].stat().st_mode)
    return _tag(target, *oldest)


def _find(library: str, name: str, binary: binaries.Binary, files: Container[str]) -> str | None:
    """Looks where the system's loader does. None stands for a library that every system has."""
    if _OF_THE_SYSTEM.match(library):
        return None
    bare = library.removeprefix("@rpath/")
    for place in [library] if "/" in bare else [f"{it}/{bare}" for it in binary.search_path]:
        path = re.sub(r"^(\$ORIGIN|@loader_path)", posixpath.dirname(name), place)
        if (path := posixpath.normpath(path)) in files:
            return path
    sys.exit(f"{name} needs {library}, which the wheel lacks.")


def _tag(target: machine.Platform, major: int, minor: int) -> str:
    if target.os == "linux":
        cpu = {"x64": "x86_64", "arm64": "aarch64"}[target.cpu]
        return f"manylinux_2_{max(minor, _GLIBC_MINOR_MIN)}_{cpu}"
    # Installers take no tag with a minor version, so a wheel that needs macOS 13.5 says 14.
    return f"macosx_{major + (minor > 0)}_0_{target.cpu.replace('x64', 'x86_64')}"
