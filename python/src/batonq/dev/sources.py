"""Notices changed source files. Polling sees atomic saves, and works in mounted volumes."""

import os
import sys
import sysconfig
from collections.abc import Iterable
from contextlib import suppress
from functools import cache
from importlib.util import cache_from_source
from pathlib import Path

from ..warn_once import warn_once

_FOREIGN = (os.path.realpath(sysconfig.get_path("stdlib")), "/site-packages/", "/dist-packages/")


class Sources:
    """The watched files: the sources below the working directory, and those given to `add`."""

    def __init__(self) -> None:
        self._added: set[str] = set()
        self._stamps = self._scan()

    def add(self, files: Iterable[str]) -> None:
        self._added.update(files)
        self._stamps = {**_stamps_of(self._added), **self._stamps}

    def changed(self) -> list[str]:
        """Returns the files that were changed, added or removed since the last call."""
        before, self._stamps = self._stamps, self._scan()
        return sorted({file for file, _ in before.items() ^ self._stamps.items()})

    def remove_doubtful_bytecode(self) -> None:
        """Removes bytecode that may be stale.

        Python compares only a source's size and its mtime in whole seconds, so it can miss an edit.
        """
        for file in self._stamps:
            with suppress(OSError):
                bytecode = cache_from_source(file)
                if os.stat(bytecode).st_mtime < os.stat(file).st_ctime + 1:
                    os.remove(bytecode)

    def _scan(self) -> dict[str, object]:
        # Imported late: this creates the worker's logger, which a later `dictConfig` would disable.
        from ..worker.code_version import sources_in

        files = set(self._added)
        try:
            files.update(map(str, sources_in(Path.cwd())))
        except OSError as error:
            warn_once(f"Only imported files are sure to be watched in this folder: {error}.")
        return _stamps_of(files)


def imported_files() -> list[str]:
    """Returns the imported source files, without the standard library and installed packages."""
    files = []
    for module in list(sys.modules.values()):
        with suppress(AttributeError):  # `getattr` would load a lazy module.
            files.append(str(object.__getattribute__(module, "__file__")))
    return [one for one in files if one.endswith(".py") and _is_own(os.path.dirname(one))]


@cache
def _is_own(folder: str) -> bool:
    """Whether a folder has the user's code. Follows links, which editable installs can use."""
    real = f"{os.path.realpath(folder)}/"
    return not any(one in real for one in _FOREIGN)


def _stamps_of(files: Iterable[str]) -> dict[str, object]:
    stamps: dict[str, object] = {}
    for file in files:
        with suppress(OSError):
            facts = os.stat(file)
            stamps[file] = facts.st_mtime_ns, facts.st_size, facts.st_ino
    return stamps
