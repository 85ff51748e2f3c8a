"""`manage.py baton_worker`"""

import logging
from argparse import ArgumentParser
from contextlib import nullcontext
from typing import Any

from django.core.management.base import BaseCommand, CommandError
from django.db import connections

from batonq import BatonError, Worker
from batonq.__main__ import add_worker_arguments, log_by_default
from batonq.django import outbox
from batonq.django.relay_process import relay_process
from batonq.django.settings import worker_options
from batonq.django.worker import discover, like_a_request, queues_of
from batonq.worker.settings import WorkerOptions


class Command(BaseCommand):
    help = "Runs the project's tasks and workflows, and relays its outbox, until it is stopped."
    requires_migrations_checks = True

    def add_arguments(self, parser: ArgumentParser) -> None:
        parser.add_argument(
            "modules", nargs="*", help="modules besides each app's tasks and workflows"
        )
        parser.add_argument("--no-relay", action="store_true", help="do not relay the outbox")
        add_worker_arguments(parser)

    def handle(self, *_: Any, **flags: Any) -> None:
        tasks = discover(flags["modules"])
        if not tasks:
            raise CommandError(
                "Found no tasks. Put them in an app's tasks.py, or name their module."
            )
        given = {
            name: flags[name]
            for name in WorkerOptions.__annotations__
            if flags.get(name) is not None
        }
        if given.keys() & {"address", "namespace"}:
            raise CommandError(
                "Set address and namespace in the setting BATON: the relay and views need them too."
            )
        options: Any = {"queues": queues_of(tasks), **worker_options(), **given}
        has_relay = outbox.has_outbox() and not flags["no_relay"]
        connections.close_all()  # Those of the checks would stay idle.
        if not logging.root.handlers:
            log_by_default()
            # Django's own records already have their handlers.
            logging.root.handlers[0].addFilter(lambda one: not one.name.startswith("django."))
        try:
            worker = Worker(tasks, around=like_a_request, setup="django:setup", **options)
            self.stdout.write(f"Tasks: {', '.join(sorted(task.name for task in tasks))}")
            self.stdout.write(f"Queues: {', '.join(options['queues'])}")
            with relay_process() if has_relay else nullcontext():
                worker.run()
        except BatonError as error:
            raise CommandError(error.message) from error
