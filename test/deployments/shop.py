"""A worker of the application in shop.ts. It drains when its input ends."""

import json
import os
import sys
from typing import Literal

from batonq import Worker, durable, task

code = json.loads(sys.argv[1])
fields = {"id": "id", "account": "account", "amount": code["unit"]}
on = {"event": "placed", "input": {name: f"${{payload.{own}}}" for name, own in fields.items()}}
on["input"]["unit"] = code["unit"]
Unit = Literal[code["unit"]] if code["hasSchemas"] else str
keys = {"key": "${payload.id}", "run_key": "${input.id}"}
key = f"${{payload.{code['signalKey']}}}"
settled = {**keys, "event": "settled", "key": key, "signal": "settled"}
cancels = [{"event": event, **keys} for event in code["cancelsOn"]]


def effect(name, id, amount):
    os.write(1, f"{name} {id} {100 * amount if code['unit'] == 'euros' else amount}\n".encode())


@task(on=on, max_attempts=code["maxAttempts"], limits=code["limits"])
def pay(id, account, amount, unit: Unit):
    effect("pay", id, amount)


@task(on=code["mailsOn"])
def mail():
    pass


@task
def report():
    pass


@durable(on=on, cancel_on=cancels, signal_on=settled)
async def bill(ctx, /, id, account, amount, unit: Unit):
    await ctx.sleep("pause", "100ms")
    await ctx.wait_for("settled")
    await ctx.step("bill", lambda: effect("bill", id, amount))


(mail if code["isScheduleOfMail"] else report).schedule(name="yearly", cron=code["cron"])

with Worker([pay, mail, report, bill], source=code["source"], version=code["version"]):
    os.write(1, b"ready\n")
    sys.stdin.read()
