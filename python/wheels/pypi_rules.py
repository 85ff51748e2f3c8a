"""Checks wheels for what fails on PyPI and `twine check` lets pass, before any upload."""

import csv
import re
import sys
from collections.abc import Iterator
from pathlib import Path
from zipfile import ZipFile

from packaging.metadata import Metadata
from packaging.utils import parse_wheel_filename

_BYTES_MAX = 100 * 1024 * 1024
_PLATFORM = re.compile(r"any|manylinux_2_\d+_(x86_64|aarch64)|macosx_(1[1-5]|26)_0_(x86_64|arm64)")


def problems(file: Path) -> Iterator[str]:
    name, version, _, (tag,) = parse_wheel_filename(file.name)
    info = f"{name.replace('-', '_')}-{version}.dist-info"
    with ZipFile(file) as wheel:
        names = wheel.namelist()
        metadata = Metadata.from_email(wheel.read(f"{info}/METADATA"))
        record = csv.reader(wheel.read(f"{info}/RECORD").decode().splitlines())
    if (size := file.stat().st_size) > _BYTES_MAX:
        yield f"it has {size:,} bytes, and the limit is {_BYTES_MAX:,}"
    if version.local or version != metadata.version:
        yield f"it has the version {metadata.version}"
    if not _PLATFORM.fullmatch(tag.platform):
        yield f"it has the platform tag {tag.platform}"
    if len(set(names)) < len(names) or {row[0] for row in record} != set(names):
        yield "its RECORD does not list each file once"
    for needed in metadata.requires_dist or ():
        if needed.url or "+" in str(needed.specifier):
            yield f"it needs a {needed.name} that is not from PyPI"
    for link in re.findall(r"\]\((?!https?:|#)([^)]+)\)", metadata.description or ""):
        yield f"its description has the relative link {link}"
    for notice in metadata.license_files or ():
        if f"{info}/licenses/{notice}" not in names:
            yield f"it lacks {notice}"


if __name__ == "__main__":
    files = map(Path, sys.argv[1:])
    lines = [f"{file.name} is not fit for PyPI: {it}." for file in files for it in problems(file)]
    sys.exit("\n".join(lines) or None)
