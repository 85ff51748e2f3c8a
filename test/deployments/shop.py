"""A worker of the application in shop.ts. It drains when its input ends."""

import json
import os
import sys
import time
from datetime import datetime
from typing import Literal

from batonq import Worker, durable, task

WORK_SECONDS = 0.1

code = json.loads(sys.argv[1])
fields = {"id": "id", "account": "account", "amount": code["unit"]}
on = {"event": "placed", "input": {name: f"${{payload.{own}}}" for name, own in fields.items()}}
on["input"]["unit"] = code["unit"]
Unit = Literal[code["unit"]] if code["hasSchemas"] else str
keys = {"key": "${payload.id}", "run_key": "${input.id}"}
key = f"${{payload.{code['signalKey']}}}"
settled = {**keys, "event": "settled", "key": key, "signal": "settled"}
cancels = [{"event": event, **keys} for event in code["cancelsOn"]]


def limits_of(name):
    limits = code["limits"][name]
    for rate in (one["rate"] for one in limits if "rate" in one):
        rate["per"] = f"{rate.pop('perMs')}ms"
    return limits


def now_ms():
    return time.time_ns() // 1_000_000


def ms_of(text):
    return round(datetime.fromisoformat(text.replace("Z", "+00:00")).timestamp() * 1000)


def effect(name, id, **more):
    os.write(1, f"{json.dumps({'name': name, 'id': id, 'atMs': now_ms(), **more})}\n".encode())


def charge(name, id, amount):
    effect(name, id, cents=100 * amount if code["unit"] == "euros" else amount)


@task(on=on, max_attempts=code["maxAttempts"], limits=limits_of("pay"))
def pay(id, account, amount, unit: Unit):
    time.sleep(id % 2 * WORK_SECONDS)
    charge("pay", id, amount)


@task(on=[] if "ledger" in code["untriggered"] else on)
def ledger(id, account, amount, unit):
    charge("ledger", id, amount)


@task(limits=limits_of("export"))
def export(id):
    from_ms = now_ms()
    time.sleep(WORK_SECONDS)
    effect("export", id, fromMs=from_ms)


@task(limits=limits_of("text"))
def text(id):
    effect("text", id)


@task(limits=limits_of("sync"))
def sync(id, account):
    effect("sync", id)


@task
def archive(id):
    effect("archive", id)


@task
def invoice(start, end):
    effect("invoice", ms_of(end), fromMs=ms_of(start))


@task
def remind(id):
    effect("remind", id)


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
    await ctx.step("bill", lambda: charge("bill", id, amount))


@durable
async def renew(ctx, /, id, term):
    await ctx.step("notice", lambda: effect("notice", id))
    await ctx.sleep("term", f"{term}ms")
    await ctx.step("renew", lambda: effect("renew", id))


(mail if code["isScheduleOfMail"] else report).schedule(name="yearly", cron=code["cron"])
if "invoice" not in code["untriggered"]:
    invoice.schedule(
        every=f"{code['periodMs']}ms",
        overlap="buffer_all",
        catch_up="all",
        input={"start": "${tick.intervalStart}", "end": "${tick.intervalEnd}"},
    )
if "remind" not in code["untriggered"]:
    remind.schedule(every="1s", input={"id": "${tick.nominalMs}"})

options = code["worker"]
if "restartGraceMs" in options:
    options["restart_grace"] = f"{options.pop('restartGraceMs')}ms"
everything = [pay, ledger, export, text, sync, archive, invoice, remind, mail, report, bill, renew]

with Worker([one for one in everything if one.name not in code["lacks"]], **options):
    os.write(1, b"ready\n")
    sys.stdin.read()
