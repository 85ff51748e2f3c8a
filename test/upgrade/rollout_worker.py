"""The Python worker of the shop in rollout.ts. Its argument is the shop's version, 1 or 2."""

import sys

from batonq import Worker, task

VERSION = sys.argv[1]
IS_NEW = VERSION == "2"


@task(
    attempt_timeout="1m",
    limits=[{"count": int(VERSION)}],
    on={"event": "signup", "input": {"to": "<${payload.email}>" if IS_NEW else "${payload.email}"}},
)
def mail(to: str) -> str:
    return f"version {VERSION} mails {to}"


@task(limits=[{"count": 3}])
def report() -> str:
    return "reported"


@task(on="signup")
def fax(email: str) -> str:
    return "faxed"


tasks = [mail, report] if IS_NEW else [mail, report, fax]
worker = Worker(tasks, source="shop", version=VERSION, prune=True, lease="2m")
worker.run(until="30m" if IS_NEW else None)
