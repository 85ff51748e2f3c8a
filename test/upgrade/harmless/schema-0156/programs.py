"""The programs of python.ts. The argument names a function, whose result is printed as JSON."""

import json
import sys
from dataclasses import dataclass

from pydantic import BaseModel, ConfigDict

from batonq import Worker, durable, embed_baton, secret, task, workflow


@dataclass
class Accepted:
    note: str


@dataclass
class Rejected:
    note: str


class Payment(BaseModel):
    cents: int


class Declined(Payment):
    reason: str


class Patch(BaseModel):
    model_config = ConfigDict(extra="forbid")
    name: str | None = None
    email: str | None = None


def marker():
    @task
    def show(decision: Accepted | Rejected, form: dict) -> str:
        return f"{type(decision).__name__} {form}"

    with Worker([show], lease="2m"):
        return show.enqueue(Rejected("no"), {"$batonq~": 1}).result()


def subclass():
    def decide(payment):
        return payment.reason if isinstance(payment, Declined) else "ship"

    @task
    def pay() -> Payment:
        return Declined(cents=5, reason="no funds")

    @workflow
    async def order(ctx) -> list[str]:
        by_step = await ctx.step("step", pay.function)
        return [decide(by_step), decide(await ctx.call("call", pay.prepare()))]

    with Worker([pay, order], lease="2m"):
        return [decide(pay.enqueue().result()), *order.start().result()]


def patch():
    @durable
    async def profile(ctx) -> dict:
        return {"name": "A.", "email": "ada@example.com", **await ctx.wait_for("patch")}

    with Worker([profile], lease="2m"):
        run = profile.start()
        run.send("patch", Patch(name="Ada"))
        return run.result()


def repeat():
    @durable
    async def account(ctx) -> list[int]:
        return [(await ctx.wait_for("paid", returns=Payment)).cents for _ in range(2)]

    with Worker([account], lease="2m"):
        run = account.start()
        for payload in (Payment(cents=5), Payment(cents=5), {"cents": 5}):
            run.send("paid", payload, id="first")
        run.send("paid", Payment(cents=7), id="second")
        return run.result()


def embedded_secret():
    @task
    def log_in(password: str) -> bool:
        return password == "open sesame"

    with embed_baton(tasks=[log_in], lease="2m"):
        return {
            "byFunction": log_in.enqueue(secret("bank")).result(),
            "inText": log_in.enqueue("${secret.bank}").result(),
        }


if __name__ == "__main__":
    print(json.dumps(globals()[sys.argv[1]]()))
