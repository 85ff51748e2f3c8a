"""The Python half of markers.ci.test.ts. Each handler returns what it has seen, and that as hex."""

import json
import sys

import psycopg

from batonq import Client, Worker, durable, task

DATABASE_URL = sys.argv[1]


def report(value):
    return {"value": value, "hex": json.dumps(value).encode().hex()}


@task(name="py-task", on="py.happened")
def plain(value, /):
    return report(value)


@task(name="py-typed")
def typed(value: dict, /) -> dict:
    return report(value)


@durable(name="py-function")
async def function(ctx, value: dict, /):
    kept = await ctx.step("keep", lambda: value)
    called = await ctx.call("typed", typed.prepare(kept))
    return report((await ctx.call("other", "ts-task", called["value"]))["value"])


@durable(name="py-waiter")
async def waiter(ctx):
    return report(await ctx.wait_for("go"))


@task(name="py-send")
def send(route: str, to: str, hex: str) -> list[str]:
    value = json.loads(bytes.fromhex(hex))
    with Client() as client:
        if route == "job":
            handle = client.enqueue(typed if to == "py" else "ts-task", value)
        elif route == "run":
            handle = client.runs.start(f"{to}-function", value)
        elif route == "signal":
            handle = client.runs.start(f"{to}-waiter", None)
            handle.signal("go", value)
        else:
            with psycopg.connect(DATABASE_URL) as tx:
                handle = client.enqueue(f"{to}-task", value, tx=tx)
        seen = handle.result("5m")
    return [seen["hex"], report(seen["value"])["hex"]]


if __name__ == "__main__":
    with Worker([plain, typed, function, waiter, send], slots=100, lease="5m"):
        print("ready", flush=True)
        sys.stdin.read()
