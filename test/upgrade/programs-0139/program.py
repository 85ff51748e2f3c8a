"""A program for the Python SDK of schema 0139. It leaves work open, or finishes that work.

Usage: program.py ADDRESS URL NAME [LEFT]. It prints what it has seen, as JSON.
"""

import json
import sys
import warnings

from pydantic import BaseModel

from batonq import BatonError, Client, StreamChunk, Worker, current_step, task, workflow

LARGE = "x" * 1_500_000
CODEC = "k:" + "BwcH" * 10 + "Bwc="
address, url, name, *left = sys.argv[1:]
effects = []


class Order(BaseModel):
    text: str


class CardError(Exception):
    pass


@task(name=f"measure-{name}")
def measure(order: Order) -> int:
    return len(order.text)


@workflow(name=f"chat-{name}")
async def chat(ctx, order: Order) -> Order:
    def keep() -> Order:
        effects.append("keep")
        return order

    kept = await ctx.step("keep", keep)
    size = await ctx.call("measure", measure, kept)
    for turn in (1, 2):
        message = await ctx.receive("say")
        await ctx.step("answer", lambda one: current_step().stream("a").write(one), message.payload)
        await ctx.publish("turn", turn)
        await message.reply([turn, size])
    return kept


@workflow(name=f"pay-{name}")
async def pay(ctx, is_declined: bool) -> None:
    def charge() -> str:
        effects.append("charge")
        if is_declined:
            raise CardError("no response")
        return "receipt"

    await ctx.step("charge", charge, max_attempts=1, compensate=effects.append)
    await ctx.wait_for("go")
    raise CardError("out of stock")


def end_of(run):
    try:
        run.result(120)
    except BatonError:
        view = run.get()
        return [view.state, [one.step for one in view.unresolved]]


def leave(client):
    with Worker([measure, chat, pay], address=address, codec=CODEC):
        talk = client.runs.start(chat, {"text": LARGE})
        talk.ask("say", "before", id="1")
        doubted = client.runs.start(pay, {"is_declined": True})
        end_of(doubted)
        paid = client.runs.start(pay, {"is_declined": False})
        next(view for view in paid.watch() if view.activity == "waiting")
    talk.send("say", "buffered", id="2")
    queued = client.enqueue(measure, {"text": LARGE})
    return {"ids": [talk.id, doubted.id, paid.id, queued.id]}


def finish(client, ids):
    talk, doubted, paid = map(client.runs.handle, ids[:3])
    with Worker([measure, chat, pay], address=address, codec=CODEC):
        paid.signal("go")
        return {
            "isWhole": talk.result(120) == {"text": LARGE},
            "replies": [talk.ask("say", "before", id="1"), talk.ask("say", "buffered", id="2")],
            "chunks": [one.value for one in talk.stream("a") if isinstance(one, StreamChunk)],
            "state": talk.state("turn"),
            "ends": [end_of(doubted), end_of(paid)],
            "code": paid.get().error.code,
            "size": client.job(ids[3]).result(120),
        }


if __name__ == "__main__":
    warnings.simplefilter("error")
    own = Client(url=url, codec=CODEC)
    seen = finish(own, json.loads(left[0])) if left else leave(own)
    print(json.dumps({**seen, "effects": effects}))
