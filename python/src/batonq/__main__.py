"""`batonq worker MODULE...`. Administration is in the `baton` command."""

import argparse
import logging
import os
import sys
from importlib import import_module
from types import ModuleType
from typing import Any

from . import __version__
from .errors import BatonError, refuse


def add_worker_arguments(parser: argparse.ArgumentParser) -> None:
    """Each is the option of `Worker` with the same name."""
    add = parser.add_argument
    add("--address", help="host:port of the server's gRPC; default: BATON_ADDRESS, localhost:9000")
    add("--namespace", help="default: BATON_NAMESPACE, default")
    add("--slots", type=int, help="jobs that run at the same time; default: 10")
    add("--prefetch", type=_prefetch, help="jobs to hold beyond the slots, or auto")
    add("--queues", type=_items, metavar="A,B", help="default: default, and those of the tasks")
    add("--label", action=_AddLabel, dest="labels", metavar="KEY=VALUE", help="can be repeated")
    add("--name", help="default: host name and process id")
    add("--lease", type=_duration, help="how long jobs are kept without contact, such as 30s")
    add("--drain-timeout", type=_duration, help="longest graceful shutdown; default: none")
    add("--jobs-per-process", type=int, help="then an isolated process is replaced; default: 1000")


def log_by_default() -> None:
    """Does nothing if the application has configured the root logger."""
    logging.basicConfig(level=logging.INFO, format="%(asctime)s %(levelname)s %(message)s")


def main() -> None:
    parser = argparse.ArgumentParser(prog="batonq")
    parser.add_argument("--version", action="version", version=__version__)
    about = "Runs the tasks and durable functions of these modules."
    worker = parser.add_subparsers(required=True).add_parser(
        "worker", help=about, description=about
    )
    worker.add_argument("modules", nargs="+", help="such as shop.tasks or tasks.py")
    add_worker_arguments(worker)
    options: dict[str, Any] = vars(parser.parse_args())
    sys.path.insert(0, os.getcwd())
    try:
        from .worker.worker import Worker

        modules = [_load(name) for name in options.pop("modules")]
        log_by_default()
        Worker(modules, **options).run()
    except BatonError as error:
        sys.exit(f"batonq: {error} ({error.code})")


def _prefetch(text: str) -> int | str:
    return text if text == "auto" else int(text)


def _load(name: str) -> ModuleType:
    if name.endswith(".py"):
        name = os.path.relpath(name).removesuffix(".py")
        if "." in name:
            folder, name = os.path.split(os.path.abspath(name))
            sys.path.insert(0, folder)
    name = name.replace(os.sep, ".").strip(".")
    try:
        return import_module(name or refuse("name a module, such as shop.tasks"))
    except ModuleNotFoundError as error:
        if not f"{name}.".startswith(f"{error.name}."):
            raise
    refuse(f'cannot find the module "{name}" in {os.getcwd()} or on the Python path')


def _items(text: str) -> list[str]:
    return [item.strip() for item in text.split(",") if item.strip()]


class _AddLabel(argparse.Action):
    def __call__(self, parser: Any, flags: Any, text: Any, option_string: Any = None) -> None:
        key, equals, value = text.partition("=")
        if not equals:
            parser.error(f"--label must be KEY=VALUE, got {text!r}")
        flags.labels = {**(flags.labels or {}), key: value}


def _duration(text: str) -> str:
    return f"{text}s" if text[-1:].isdigit() else text


if __name__ == "__main__":
    main()
