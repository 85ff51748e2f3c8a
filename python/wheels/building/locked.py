"""The packages of package-lock.json. Each is named by its path, such as `node_modules/pg`."""

import json
from collections.abc import Iterable
from functools import cache
from pathlib import PurePosixPath

from . import machine
from .source import ROOT


@cache
def packages() -> dict[str, dict]:
    return json.loads((ROOT / "package-lock.json").read_bytes())["packages"]


def closure(roots: Iterable[str], without: Iterable[str] = ()) -> list[str]:
    """These packages, and all that they need at run time on the wheel's platform."""
    found, target = list(roots), machine.target()
    for path in found:
        for needed in (_resolve(path, name) for name in _dependencies(packages()[path])):
            package = packages().get(needed)
            fits = package and target.fits(package)
            if fits and not package.get("link") and needed not in (*found, *without):
                found.append(needed)
    return found


def _dependencies(package: dict) -> list[str]:
    optional = package.get("peerDependenciesMeta", {})
    peers = [name for name in package.get("peerDependencies", ()) if name not in optional]
    return [*package.get("dependencies", ()), *package.get("optionalDependencies", ()), *peers]


def _resolve(path: str, name: str) -> str | None:
    places = (str(it / "node_modules" / name) for it in PurePosixPath(path, "file").parents)
    return next((place for place in places if place in packages()), None)
