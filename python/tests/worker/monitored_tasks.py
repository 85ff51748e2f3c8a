"""The program of test_monitoring.py."""

import logging
import logging.config
import os
import time
from contextlib import contextmanager
from contextvars import ContextVar
from pathlib import Path

import sentry_sdk
from clients.peers import note, record_telemetry
from opentelemetry import trace
from prometheus_client import Counter

from batonq import Fatal, Snooze, current_job, durable, task

request_id = ContextVar("request_id", default="")
greetings = Counter("greetings", "Of the program itself.")


class Notes(logging.Handler):
    def emit(self, record):
        job = getattr(record, "job_id", None)
        note("log", job=job, level=record.levelname, text=self.format(record))


if os.environ.get("IS_MONITORED"):
    record_telemetry()
    # By default, this disables the loggers that exist, as Django's LOGGING does.
    root = {"handlers": ["notes"], "level": "INFO"}
    logging.config.dictConfig({"version": 1, "handlers": {"notes": {"()": Notes}}, "root": root})


@contextmanager
def restore_request():
    try:
        tags = current_job().info.tags
    except LookupError:
        tags = ["request:of a step"]
    request_id.set(next((tag[8:] for tag in tags if tag.startswith("request:")), ""))
    yield


@task
def greet() -> str:
    greetings.inc()
    return request_id.get()


@task
async def greet_later() -> str:
    return request_id.get()


@task(isolate=True)
def greet_apart() -> str:
    with trace.get_tracer("test").start_as_current_span("inner"):
        return request_id.get()


@durable
async def greet_in_step(ctx) -> str:
    return await ctx.step("greet", lambda: request_id.get())


def _decline(text):
    sentry_sdk.add_breadcrumb(message=f"crumb of {current_job().id}: {text}")
    if current_job().attempt == 1:
        raise Snooze(0)
    raise ValueError(f"declined {text}")


@task(max_attempts=2, retry={"base": 0})
def decline(text: str) -> None:
    _decline(text)


@task(max_attempts=2, retry={"base": 0}, isolate=True)
def decline_apart(text: str) -> None:
    _decline(text)


@task(max_attempts=1)
def log_in(password: str) -> None:
    del password
    raise PermissionError


@task(max_attempts=1, isolate=True)
def crash() -> None:
    os._exit(3)


@task(max_attempts=1, attempt_timeout="200ms", cancel_grace=0)
def dawdle() -> None:
    while True:
        time.sleep(0.01)


@durable
async def give_up(ctx) -> None:
    def refuse():
        raise Fatal("no stock")

    await ctx.step("reserve", refuse)


@task
def hold() -> None:
    Path("held").touch()
    while Path("held").exists():
        time.sleep(0.01)
