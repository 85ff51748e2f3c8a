"""The `batonq` command. Administration is in the `baton` command."""

import argparse
import os
import sys
from importlib import import_module
from types import ModuleType
from typing import Any

from . import __version__
from .dev import watched
from .dev.starter import TASKS_FILE, write_starter
from .embed import process
from .errors import BatonError, refuse
from .failed_exit import exiting_on_failure
from .link.lifetime import ENDLESS, Lifetime, read_lifetime

_MODULES = "such as shop.tasks or tasks.py"
_USUAL_FILES = (TASKS_FILE, "tasks.py")
_SERVER_FLAGS = {"http-port": 8080, "grpc-port": 9000, "data-directory": ".baton"}


def add_worker_arguments(parser: argparse.ArgumentParser) -> None:
    """Adds the worker's flags. Each but `--watch` sets the same option of `Worker` or its `run`."""
    _add_server_arguments(parser)
    add = parser.add_argument
    add("--watch", action="store_true", help="reload changed code; for development")
    add("--slots", type=int, help="jobs that run at the same time; default: 10")
    add("--prefetch", type=_prefetch, help="jobs to hold beyond the slots, or auto")
    add("--queues", type=_items, metavar="A,B", help="default: default, and those of the tasks")
    add("--label", action=_AddLabel, dest="labels", metavar="KEY=VALUE", help="can be repeated")
    add("--name", help="default: host name and process id")
    add("--lease", type=_duration, help="how long jobs are kept without contact, such as 30s")
    add("--drain-timeout", type=_duration, help="longest graceful shutdown; default: none")
    add("--restart-grace", type=_duration, help="how long a restart may take beside older workers")
    add("--until", type=_until, help="stop by this instant, or within a duration such as 10m")
    add("--idle", type=_duration, help="stop after this long without a job, at least 1s")
    add("--jobs-per-process", type=int, help="then an isolated process is replaced; default: 1000")
    add("--megabytes-per-process", type=int, help="an isolated process that is larger is replaced")
    add("--around", action="append", metavar="PATH", help="middleware, such as shop.jobs.timed")
    add("--around-step", metavar="PATH", help="middleware around each attempt of a step")
    add("--metrics-port", type=int, help="serves /metrics, /health and /ready; default: none")
    add("--metrics-host", help="default: BATON_METRICS_HOST, 127.0.0.1")
    _add_application_arguments(parser)


def take_lifetime(flags: dict[str, Any]) -> Lifetime:
    """Pops `--until` and `--idle`. Call it before importing the tasks, so import time counts."""
    lifetime = read_lifetime(flags.pop("until", None), flags.pop("idle", None))
    if flags.get("watch") and lifetime != ENDLESS:
        refuse("--watch cannot be combined with --until or --idle")
    return lifetime


def _add_application_arguments(parser: argparse.ArgumentParser) -> None:
    add = parser.add_argument
    add("--source", help="the name of the application; default: worker")
    add("--source-version", help="the declarations of the newest running one are in force")
    add(
        "--prune",
        action="store_const",
        const=True,
        help="remove the tasks, subscriptions and schedules that have left the application",
    )
    add(
        "--prune-schedules",
        action="store_const",
        const=True,
        help="delete the schedules of the source that the code no longer has",
    )


def _add_server_arguments(parser: argparse.ArgumentParser) -> None:
    add = parser.add_argument
    add("--address", help="the server's URL or gRPC port; default: BATON_ADDRESS, localhost:9000")
    add("--namespace", help="default: BATON_NAMESPACE, default")


@exiting_on_failure()
def main() -> None:
    options: dict[str, Any] = vars(_parser().parse_args())
    sys.path.insert(0, os.getcwd())
    process.has_own_worker = True
    try:
        options.pop("command")(options)
    except BatonError as error:
        sys.exit(f"batonq: {error} ({error.code})")
    except KeyboardInterrupt:
        sys.exit(130)


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog="batonq")
    parser.add_argument("--version", action="version", version=__version__)
    commands = parser.add_subparsers(required=True)
    _add_command(commands, "init", _init)
    add = _add_command(commands, "dev", _dev).add_argument
    add("modules", nargs="*", help=f"{_MODULES}; default: {' or '.join(_USUAL_FILES)}")
    add("--slots", type=int, help="jobs that run at the same time; default: 10")
    for flag, default in _SERVER_FLAGS.items():
        add(f"--{flag}", help=f"default: {default}")
    worker = _add_command(commands, "worker", _work)
    worker.add_argument("modules", nargs="+", help=_MODULES)
    add_worker_arguments(worker)
    workflows = commands.add_parser("workflows", help="Checks a deployment.")
    check = _add_command(workflows.add_subparsers(required=True), "check", _check)
    check.add_argument("modules", nargs="+", help=_MODULES)
    _add_server_arguments(check)
    _add_application_arguments(check)
    check.add_argument("--queues", type=_items, metavar="A,B", help="those of its workers")
    check.add_argument("--url", help="of the server's REST API; default: BATON_URL")
    return parser


def _add_command(commands: Any, name: str, command: Any) -> argparse.ArgumentParser:
    parser: argparse.ArgumentParser = commands.add_parser(
        name, help=command.__doc__, description=command.__doc__
    )
    parser.set_defaults(command=command)
    return parser


def _init(_options: dict[str, Any]) -> None:
    """Writes a task, a durable function and their test into this folder."""
    write_starter()


def _dev(options: dict[str, Any]) -> None:
    """Runs a server with its dashboard, and a worker that reloads changed code."""
    from .dev.server import run_dev

    flags = {flag: options.pop(flag.replace("-", "_")) for flag in _SERVER_FLAGS}
    options["modules"] = options["modules"] or [*filter(os.path.exists, _USUAL_FILES)][:1]
    if watched.is_watched():
        _work(options)
    else:
        run_dev(flags, has_worker=bool(options["modules"]))


def _work(options: dict[str, Any]) -> None:
    """Runs the tasks and durable functions of these modules."""
    lifetime = take_lifetime(options)
    if options.pop("watch", False) and not watched.is_watched():
        from .dev.watch import Watcher

        return Watcher().run()
    with watched.reporting():
        modules = [_load(name) for name in options.pop("modules")]
        from .worker.job_log import log_by_default
        from .worker.worker import Worker

        log_by_default()
        options["version"] = options.pop("source_version", None)
        worker = Worker(modules, **options)
        watched.report_start(worker._connected, worker.drain)
        worker._run_for(lifetime)


def _check(options: dict[str, Any]) -> None:
    """Shows what these modules would change. Fails for a danger, or a run that would pause."""
    from .dev.check_command import run_check

    modules = [_load(name) for name in options.pop("modules")]
    options["version"] = options.pop("source_version")
    run_check(modules, {name: value for name, value in options.items() if value is not None})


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


def _until(text: str) -> str:
    return text if ":" in text else _duration(text)


def _duration(text: str) -> str:
    return f"{text}s" if text[-1:].isdigit() else text


if __name__ == "__main__":
    main()
