"""The programs of python.ts. The argument names a function, whose result is printed as JSON."""

import json
import os
import subprocess
import sys
import time
from contextlib import contextmanager, suppress
from datetime import date
from decimal import Decimal
from importlib import import_module
from typing import Literal

from pydantic import BaseModel

from batonq import BatonError, Fatal, Worker, task, workflow


class Card(BaseModel):
    kind: Literal["card"] = "card"
    cents: int = 5


class Transfer(BaseModel):
    kind: Literal["transfer"] = "transfer"
    cents: int = 5


def tagged_union():
    @task
    def show(payment: Card | Transfer) -> str:
        return repr(payment)

    with Worker([show], lease="2m"):
        return [show.enqueue(one).result() for one in (Transfer(), {"kind": "transfer"})]


def unannotated_call():
    @task
    def quote():
        return {"price": Decimal("1.50"), "day": date(2027, 1, 2)}

    @workflow
    async def order(ctx) -> str:
        offer = await ctx.call("quote", quote.prepare())
        return f"{Decimal(offer['price']) * 2} in {date.fromisoformat(offer['day']).year}"

    with Worker([quote, order], lease="2m"):
        try:
            return order.start().result()
        except BatonError as error:
            return error.code


def group_of_declines():
    @task(max_attempts=1)
    def charge():
        declines = [Fatal("Declined.", code="declined") for _ in range(2)]
        raise ExceptionGroup("Both cards were declined.", declines)  # noqa: F821 (Python 3.11)

    @workflow
    async def order(ctx):
        await ctx.call("charge", charge.prepare(), compensate=lambda _: None)

    with Worker([charge, order], lease="2m"):
        run = order.start()
        with suppress(BatonError):
            run.result()
        return run.id


def moved_task():
    with process("batonq", "worker", "mails", cwd="old"):
        mail = import_from("new", "messages").mail
        mail.enqueue().result()  # The old worker has connected.
        with Worker([mail], lease="2m"):
            return mail.enqueue().result()


def subtask():
    @task
    def part() -> str:
        return "part"

    @task
    def whole() -> str:
        return part.using(delay="3s").enqueue().result()

    with Worker([whole, part], slots=1, lease="2m"), Worker([part], lease="2m"):
        return whole.enqueue().result()


def django_workers():
    os.environ["DJANGO_SETTINGS_MODULE"] = "shop_settings"
    import_from(".", "django").setup()
    command = ("django", "baton_worker", "--no-relay")
    with process(*command, "mails"), process(*command, "reports"):
        tasks = [import_module(name).work for name in ("mails", "reports")]
        results = [one.enqueue("Dear ${name}, $${x}") for one in tasks]
        for result in results:
            while not result.is_finished:
                time.sleep(0.1)
                result.refresh()
        return [result.return_value for result in results]


def import_from(folder, module):
    sys.path.append(os.path.abspath(folder))
    return import_module(module)


@contextmanager
def process(*command, cwd=None):
    with subprocess.Popen([sys.executable, "-m", *command], cwd=cwd, stdout=sys.stderr) as child:
        try:
            yield
        finally:
            child.terminate()


if __name__ == "__main__":
    print(json.dumps(globals()[sys.argv[1]]()))
