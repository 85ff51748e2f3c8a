"""Derives the version of the user's code, which tells a deployment from a restart.

A run pauses for a bug only if its code has another version than before.
"""

import hashlib
import inspect
import logging
import os
import sys
import uuid
from collections.abc import Callable, Iterable, Iterator
from functools import cache
from pathlib import Path
from typing import Any

from ..errors import refuse, shown

#: Lock files are included, so that a change of dependencies changes the version.
_SOURCES = (".py", "requirements.txt", "uv.lock", "poetry.lock", "pdm.lock", "Pipfile.lock")
_PACKAGE_FOLDERS = ("site-packages", "dist-packages", "node_modules")
#: The sources are read while a worker starts. These limits keep that to about a second.
_ENTRIES_MAX = 30_000
_BYTES_MAX = 128 * 1024 * 1024
_CHARACTERS_MAX = 128

_logger = logging.getLogger("batonq.worker")


def code_version(function: Callable[..., Any], given: str | None) -> str:
    """The configured version, or else a digest of the sources and the function's line number."""
    if version := given or os.environ.get("BATON_CODE_VERSION"):
        if len(version) > _CHARACTERS_MAX or not version.isprintable():
            refuse(f"code_version must be 1 to 128 printable characters, got {shown(version)}")
        return version
    own = inspect.unwrap(function)
    line = getattr(getattr(own, "__code__", None), "co_firstlineno", 0)
    text = f"{_digest(_root_of(own.__module__))} {line}"
    return hashlib.sha256(text.encode()).hexdigest()[:16]


def project_version(functions: Iterable[Callable[..., Any]], given: str | None) -> str:
    """The configured version, or else a digest of the functions' sources. Empty without either."""
    if version := given or os.environ.get("BATON_CODE_VERSION"):
        return version[:_CHARACTERS_MAX]
    digests = sorted({_digest(_root_of(inspect.unwrap(one).__module__)) for one in functions})
    return hashlib.sha256(" ".join(digests).encode()).hexdigest()[:16] if digests else ""


def _root_of(module_name: str) -> Path | None:
    """The folder from which a module was imported, or its package if that is installed."""
    module = sys.modules.get(module_name)
    if not (file := getattr(module, "__file__", None)):
        return None
    path = Path(file).absolute()
    package = getattr(module, "__package__", None)
    depth = min(len(package.split(".")) if package else 0, len(path.parents) - 1)
    root = path.parents[depth]
    return root / path.relative_to(root).parts[0] if root.name in _PACKAGE_FOLDERS else root


@cache
def _digest(root: Path | None) -> str:
    """Hashes the sources once: files that change later are not the code that this process runs."""
    if root is None:
        return str(uuid.uuid4())
    digest, size = hashlib.sha256(), 0
    try:
        for path in sources_in(root):
            size += path.stat().st_size
            if size > _BYTES_MAX:
                raise OSError(f"its sources have more than {_BYTES_MAX} bytes")
            digest.update(os.fsencode(path.relative_to(root)) + b"\0" + path.read_bytes() + b"\0")
    except OSError as error:
        _logger.warning(
            "Cannot derive the code version from %s: %s. Every restart counts as a deployment. "
            "Set code_version or BATON_CODE_VERSION.",
            root,
            error,
        )
        return str(uuid.uuid4())
    return digest.hexdigest()


def sources_in(root: Path) -> Iterator[Path]:
    """Yields the source files, in an order that is the same on every machine."""
    if root.is_file():
        yield root
    count = 0
    for folder, folders, files in os.walk(root):
        count += len(folders) + len(files)
        if count > _ENTRIES_MAX:
            raise OSError(f"it has more than {_ENTRIES_MAX} files")
        folders[:] = sorted(name for name in folders if _has_sources(Path(folder, name)))
        paths = (Path(folder, name) for name in sorted(files) if name.endswith(_SOURCES))
        yield from (path for path in paths if path.is_file())


def _has_sources(folder: Path) -> bool:
    is_foreign = folder.name in (*_PACKAGE_FOLDERS, "__pycache__") or folder.name.startswith(".")
    return not is_foreign and not os.path.exists(folder / "pyvenv.cfg")
