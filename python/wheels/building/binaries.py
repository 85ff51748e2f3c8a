"""Reads the headers of 64-bit ELF and Mach-O files, on any machine and without its tools."""

import re
from struct import unpack_from
from typing import NamedTuple

from .machine import Platform

_ELF_CPUS = {62: "x64", 183: "arm64"}
_PT_LOAD, _PT_DYNAMIC = 1, 2
_DT_NEEDED, _DT_STRTAB, _DT_RPATH, _DT_RUNPATH = 1, 5, 15, 29
_MACH_CPUS = {0x01000007: "x64", 0x0100000C: "arm64"}
_LC_LOAD_DYLIB, _LC_REEXPORT_DYLIB, _LC_RPATH = 0xC, 0x8000001F, 0x8000001C
# Where LC_VERSION_MIN_MACOSX and LC_BUILD_VERSION have the oldest macOS.
_VERSION_OFFSETS = {0x24: 8, 0x32: 12}


class Binary(NamedTuple):
    platform: Platform
    oldest: tuple[int, int]
    """The version of glibc or macOS that it needs."""
    libraries: list[str]
    search_path: list[str]


def thin(content: bytes, cpu: str) -> bytes:
    """One CPU's part of a universal file. Each part has its own signature, which stays valid."""
    if not content.startswith(b"\xca\xfe\xba\xbe"):
        return content
    (count,) = unpack_from(">I", content, 4)
    parts = [unpack_from(">I4xII", content, 8 + 20 * index) for index in range(count)]
    _, start, size = next((it for it in parts if _MACH_CPUS.get(it[0]) == cpu), parts[0])
    return content[start : start + size]


def read(content: bytes) -> Binary | None:
    reader = {b"\x7fELF": _elf, b"\xcf\xfa\xed\xfe": _mach_o}.get(content[:4])
    return reader and reader(content)


def _elf(content: bytes) -> Binary:
    cpu, table, step, count = unpack_from("<H12xQ14xHH", content, 18)
    segments = [unpack_from("<I4xQQ8xQ", content, table + step * it) for it in range(count)]
    entries = [
        unpack_from("<qQ", content, at)
        for kind, start, _, size in segments
        if kind == _PT_DYNAMIC
        for at in range(start, start + size, 16)
    ]

    def text(offset: int) -> str:
        wanted = dict(entries)[_DT_STRTAB] + offset
        return next(
            _text(content, start + wanted - address)
            for kind, start, address, size in segments
            if kind == _PT_LOAD and address <= wanted < address + size
        )

    paths = [text(value) for tag, value in entries if tag in (_DT_RPATH, _DT_RUNPATH)]
    return Binary(
        Platform("linux", _ELF_CPUS.get(cpu, str(cpu))),
        (2, max(map(int, re.findall(rb"GLIBC_2\.(\d+)", content)), default=0)),
        [text(value) for tag, value in entries if tag == _DT_NEEDED],
        [folder for path in paths for folder in path.split(":")],
    )


def _mach_o(content: bytes) -> Binary:
    cpu, count = unpack_from("<I8xI", content, 4)
    at, oldest, libraries, search_path = 32, (0, 0), [], []
    for _ in range(count):
        command, size, offset = unpack_from("<III", content, at)
        if command in (_LC_LOAD_DYLIB, _LC_REEXPORT_DYLIB):
            libraries.append(_text(content, at + offset))
        elif command == _LC_RPATH:
            search_path.append(_text(content, at + offset))
        elif command in _VERSION_OFFSETS:
            minor, major = unpack_from("<xBH", content, at + _VERSION_OFFSETS[command])
            oldest = (major, minor)
        at += size
    return Binary(Platform("darwin", _MACH_CPUS.get(cpu, str(cpu))), oldest, libraries, search_path)


def _text(content: bytes, start: int) -> str:
    return content[start : content.index(0, start)].decode()
