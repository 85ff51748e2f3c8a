"""Runs with the SDK of 0.5 and with today's. Prints the ids of what it starts, or their results."""

import json
import sys
from datetime import datetime
from zoneinfo import ZoneInfo

from pydantic import BaseModel, ConfigDict

from batonq import Client, Worker, durable, task


class Receipt(BaseModel):
    # Release 0.5 gave a message of a closed model no marker.
    model_config = ConfigDict(extra="forbid")

    data: bytes


PAID = Receipt(data=b"PAID")


@task(name="echo")
def echo(receipt: Receipt) -> Receipt:
    return receipt


@durable(name="collect")
async def collect(ctx, receipt: Receipt, has_zone: bool) -> list[str]:
    seen = [
        receipt,
        await ctx.step("own", lambda: PAID, returns=Receipt),
        await ctx.call("call", echo.prepare(PAID)),
        await ctx.wait_for("received", returns=Receipt),
    ]
    # Only a run of 0.5 can publish a time with its zone.
    if has_zone:
        await ctx.publish("since", datetime(2030, 1, 1, tzinfo=ZoneInfo("Europe/Berlin")))
    await ctx.wait_for("go")
    seen.append(await ctx.wait_for("buffered", returns=Receipt))
    return [one.data.decode() for one in seen]


def start_run(client, *, has_zone=False):
    run = collect.start(PAID, has_zone)
    run.signal("received", PAID)
    client.runs.send(run.id, "buffered", PAID)
    return run


def fill(client):
    with Worker([echo, collect]):
        finished, begun = echo.enqueue(PAID), start_run(client, has_zone=True)
        finished.result()
        next(run for run in begun.watch() if any(one.name == "signal:go" for one in run.steps))
    jobs = [finished.id, echo.enqueue(PAID).id]
    return {"jobs": jobs, "runs": [begun.id, start_run(client).id]}


def read(client, jobs, runs):
    with Worker([echo, collect]):
        results = [client.job(id, echo).result(timeout="30s").data.decode() for id in jobs]
        for run in map(client.runs.handle, runs):
            run.signal("go")
            results += run.result(timeout="30s")
        later = client.enqueue("echo", {"data": "PAID"})
        try:
            later.result()
        except Exception as error:
            return {"results": results, "later": str(error)}
    return None


with Client() as shared:
    print(json.dumps(read(shared, **json.loads(sys.argv[1])) if sys.argv[1:] else fill(shared)))
