"""Sends each kind of value by each route, and prints what arrives. It runs on every release's SDK.

Its arguments are a prefix for idempotency keys, and `work`, `send` or both.
"""

import json
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import nullcontext
from dataclasses import dataclass
from datetime import date
from decimal import Decimal
from uuid import UUID

from pydantic import BaseModel, ConfigDict

from batonq import BatonError, Client, Worker, task, workflow


class Seat(BaseModel):
    row: int
    cabin: str = "economy"


class Remark(BaseModel):
    model_config = ConfigDict(extra="forbid")
    text: str
    author: str | None = None
    stars: int = 3


class Card(BaseModel):
    holder: str


class FullCard(Card):
    number: str


@dataclass
class Accepted:
    note: str


@dataclass
class Rejected:
    note: str


KINDS = {
    "model": (Seat, Seat(row=1)),
    "dictionary": (Seat, {"row": 1}),
    "closed": (Remark, Remark(text="a")),
    "nested": (list[Remark], [Remark(text="a", stars=1)]),
    "subclass": (Card, FullCard(holder="a", number="4242")),
    "union": (Accepted | Rejected, Rejected("no")),
    "scalars": (tuple[UUID, Decimal, date], (UUID(int=5), Decimal("1.50"), date(2027, 1, 2))),
    "marker": (dict, {"cents": 5, "$batonq": {"value": {"cents": 9}}}),
}


def programs_of(kind, annotation, value):
    """Its tasks and workflows, and by route what calls them."""

    @task(name=f"{kind}-show")
    def show(given: annotation, count: int = 3) -> str:
        return repr(given)

    @task(name=f"{kind}-make")
    def make() -> annotation:
        return value

    @task(name=f"{kind}-bare")
    def bare():
        return {"made": value}

    @workflow(name=f"{kind}-start")
    async def start(ctx, given: annotation) -> str:
        return repr(given)

    @workflow(name=f"{kind}-flow")
    async def flow(ctx, route: str) -> str:
        if route == "step":
            return repr(await ctx.step("step", make.function))
        if route.endswith("call"):
            return repr(await ctx.call("call", (make if route == "call" else bare).prepare()))
        return repr(await ctx.wait_for("go", returns=annotation if route == "message" else None))

    def keyed(work, route):
        return work.using(idempotency_key=f"{sys.argv[1]} {kind} {route}")

    def message(route):
        run = keyed(flow, route).start(route)
        run.send("go", value, id="once")
        return run

    return [show, make, bare, start, flow], {
        "argument": lambda: keyed(show, "argument").enqueue(value),
        "bulk": lambda: client.enqueue_many([keyed(show, n).prepare(value) for n in "ab"])[1],
        "input": lambda: keyed(start, "input").start(value),
        "result": keyed(make, "result").enqueue,
        "stored result": lambda: client.job(keyed(make, "stored").enqueue().id),
        **{
            one: lambda one=one: keyed(flow, one).start(one)
            for one in ("step", "call", "bare call")
        },
        **{one: lambda one=one: message(one) for one in ("message", "bare message")},
    }


def observe(send):
    try:
        handle = send()
        return {"id": handle.id, "seen": str(handle.result(300))}
    except BatonError as error:
        return {
            "id": error.details.get("runId") if error.code == "run_failed" else error.code,
            "seen": error.code,
        }


if __name__ == "__main__":
    client, work, probes = Client(), [], {}
    for kind, pair in KINDS.items():
        own, routes = programs_of(kind, *pair)
        work += own
        probes |= {f"{kind} as {route}": send for route, send in routes.items()}
    with Worker(work, lease="5m") if "work" in sys.argv else nullcontext():
        if "send" in sys.argv:
            with ThreadPoolExecutor(10) as threads:
                print(
                    json.dumps(
                        dict(zip(probes, threads.map(observe, probes.values()), strict=True))
                    )
                )
        else:
            print("{}", flush=True)
            sys.stdin.read()
