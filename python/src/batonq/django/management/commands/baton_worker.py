"""`manage.py baton_worker`"""

from argparse import ArgumentParser
from contextlib import ExitStack
from threading import Thread
from typing import Any

from django.conf import settings
from django.core.management.base import BaseCommand, CommandError
from django.db import connections

from batonq import BatonError, Worker
from batonq.__main__ import add_worker_arguments, take_lifetime
from batonq.dev import watched
from batonq.dev.watch import Watcher
from batonq.django import embedded, outbox
from batonq.django.connections import like_a_request
from batonq.django.relay_process import relay_process
from batonq.django.settings import (
    embed_options,
    handler_options,
    has_backend,
    is_set,
    worker_options,
)
from batonq.django.worker import discover, queues_of
from batonq.embed import process
from batonq.failed_exit import exiting_on_failure
from batonq.link.lifetime import ENDLESS
from batonq.middleware import read_around
from batonq.worker.job_log import log_by_default
from batonq.worker.settings import WorkerOptions

_NO_TASKS = "Found no tasks. Put them in an app's tasks.py, or name their module."


class Command(BaseCommand):
    help = "Runs the project's tasks and workflows, and relays its outbox, until it is stopped."
    requires_migrations_checks = True
    _lifetime = ENDLESS

    def add_arguments(self, parser: ArgumentParser) -> None:
        parser.add_argument(
            "modules", nargs="*", help="modules besides each app's tasks and workflows"
        )
        parser.add_argument("--no-relay", action="store_true", help="do not relay the outbox")
        parser.add_argument(
            "--no-path-lookup",
            action="store_true",
            help="do not import other modules for the tasks that are enqueued from them",
        )
        add_worker_arguments(parser)

    @exiting_on_failure()
    def run_from_argv(self, argv: list[str]) -> None:
        super().run_from_argv(argv)

    def execute(self, *args: Any, **flags: Any) -> None:
        process.has_own_worker = True
        try:
            self._lifetime = take_lifetime(flags)
        except BatonError as error:
            raise CommandError(error.message) from error
        # Before the checks, which import code that may be broken.
        if flags.get("watch") and not watched.is_watched():
            if embed_options() is not None:
                embedded.embedding().share()  # So the server outlasts each worker.
            return Watcher().run()
        with watched.reporting():
            super().execute(*args, **flags)

    def handle(self, *_: Any, **flags: Any) -> None:
        if is_set("eager"):
            raise CommandError('With BATON["eager"], tasks run where they are enqueued.')
        tasks = discover(flags["modules"])
        looks_up = has_backend() and not flags["no_path_lookup"]
        if not tasks and (not looks_up or self._lifetime != ENDLESS):
            raise CommandError(_NO_TASKS)
        try:
            options = _options_of(flags)
            needs_relay = outbox.has_outbox()
            if embed_options() is not None:
                place = embedded.embedding().place
                options.update(address=place.address, url=place.url)
                needs_relay = embedded.needs_relay()
            # The connections that Django's system checks opened would stay idle.
            connections.close_all()
            log_by_default()
            with ExitStack() as stack:
                if needs_relay and not flags["no_relay"]:
                    stack.enter_context(relay_process(options.get("address")))
                self._work(tasks, options, stack if looks_up else None)
        except BatonError as error:
            raise CommandError(error.message) from error

    def _work(self, tasks: list[Any], options: dict[str, Any], lookups: ExitStack | None) -> None:
        def add(found: list[Any]) -> None:
            worker._add(found, [] if has_fixed_queues else queues_of(found))

        has_fixed_queues = "queues" in options
        if lookups:
            from batonq.django.path_lookup import PathLookup

            lookup = PathLookup(task.name for task in tasks)
            lookups.callback(lookup.stopping.set)
            if not tasks:
                self.stderr.write(f"{_NO_TASKS} Waiting until one is enqueued.")
                tasks = lookup.wait_for_tasks()
        options = {"queues": queues_of(tasks), **options}
        worker = Worker(tasks, setup="django:setup", **options)
        self.stdout.write(f"Tasks: {', '.join(sorted(task.name for task in tasks))}")
        self.stdout.write(f"Queues: {', '.join(options['queues'])}")
        for name, one in (named for task in tasks for named in task.schedules.items()):
            if (
                "cron" in one["rule"]
                and "timeZone" not in one["rule"]
                and settings.TIME_ZONE != "UTC"
            ):
                self.stderr.write(f'The schedule "{name}" is in UTC. For TIME_ZONE, use @periodic.')
        if lookups:
            Thread(target=lookup.run, args=[add], name="baton-lookup", daemon=True).start()
        watched.report_start(worker._connected, worker.drain)
        worker._run_for(self._lifetime)


def _options_of(flags: dict[str, Any]) -> dict[str, Any]:
    flags = {**flags, "version": flags["source_version"]}
    given = {
        name: flags[name] for name in WorkerOptions.__annotations__ if flags.get(name) is not None
    }
    if given.keys() & {"address", "namespace"}:
        raise CommandError(
            "Set address and namespace in the setting BATON: the relay and views need them too."
        )
    options = {**worker_options(), **handler_options(), **given}
    return {**options, "around": [like_a_request, *read_around(options.get("around"))]}
