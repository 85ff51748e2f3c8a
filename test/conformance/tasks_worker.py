"""The tasks of the conformance suite in Python. tasks-program.ts has the same."""

import asyncio
import json
import os
import sys
import time
from pathlib import Path
from typing import Any, Literal

from pydantic import BaseModel

import batonq
from batonq import current_job, task

directory, options, style = Path(sys.argv[1]), json.loads(sys.argv[2]), sys.argv[3]

ERRORS = {
    "error": lambda: ValueError("boom"),
    "fatal": lambda: batonq.Fatal("boom", code="declined"),
    "retry_after": lambda: batonq.RetryAfter("2s"),
    "snooze": lambda: batonq.Snooze(3),
    "rate_limited": lambda: batonq.RateLimited("4s"),
    "cancelled": batonq.Cancelled,
}


class Act(BaseModel):
    log: str | None = None
    chunks: list[Any] = []
    wait: Literal["obey", "finish", "ignore"] | None = None
    error: str | None = None
    result: Any = None
    size: int | None = None


class Payment(BaseModel):
    order: str
    failures: int
    note: str


def acting(told):
    job = current_job()
    os.write(1, f"start {job.id} {job.attempt}\n".encode())
    if told.log:
        job.log.warning(told.log, extra={"attempt": job.attempt})
        job.progress(told.log)
    for chunk in told.chunks:
        job.stream("out").write(chunk)
    while told.wait and not (directory / job.id).exists():
        try:
            yield 0.01
            job.raise_if_stopped()
        except Exception, asyncio.CancelledError:
            if told.wait == "obey":
                raise
            if told.wait == "finish":
                break
    if told.error:
        raise ERRORS[told.error]()
    return told.result if told.size is None else "x" * told.size


def paying(told):
    job = current_job()
    job.stream("out").write(job.attempt)
    charge = {"id": told.order, "key": job.idempotency_key, "scope": f"{job.id} 1"}
    with open(directory / f"{told.order}.books", "a") as books:
        books.write(json.dumps({"kind": "charge", "isUndoable": True, **charge}) + ",\n")
    os.write(1, f"start {job.id} {job.attempt}\n".encode())
    yield 0.03
    if job.info.failure_count < told.failures:
        raise ConnectionError("the response was lost")
    return {"paid": [told.order], "attempt": job.attempt, "note": told.note}


def in_style(body, model, **settings):
    """The body yields the seconds that it sleeps."""

    def blocking(told: model):
        pauses = body(told)
        try:
            while True:
                time.sleep(next(pauses))
        except StopIteration as end:
            return end.value

    async def asynchronous(told: model):
        pauses = body(told)
        try:
            while True:
                try:
                    await asyncio.sleep(next(pauses))
                except asyncio.CancelledError as error:
                    pauses.throw(error)
        except StopIteration as end:
            return end.value

    function = asynchronous if style == "async" else blocking
    return task(function, isolate=style == "isolated", **settings)


act = in_style(acting, Act, name="act", abort_on_lease_expiry=True)
outlast = in_style(acting, Act, name="outlast")
pay = in_style(paying, Payment, name="pay", max_attempts=5, retry={"base": "10ms"})

if __name__ == "__main__":
    end = options.pop("run", {})
    batonq.Worker([act, outlast, pay], **options).run(**end)
