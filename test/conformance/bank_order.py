"""Interprets the generated plans of the judge of effects, as its order-function.ts does."""

import asyncio
import copy
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Any

from batonq import (
    Fatal,
    Key,
    ReceivedMessage,
    UndoByCall,
    UndoByKey,
    WorkflowContext,
    WorkflowName,
    current_step,
)

TRANSFER_TASK = "bank-transfer"
LATE_S = 0.2
SLEEP_S = 0.3
ORDER_FUNCTION = "bank-order"


async def transfer(teller, request, attempt):
    """A charge or a refund, as the code of a step or as the handler of a task."""
    payment, of, key = request["payment"], request.get("of"), attempt.idempotency_key
    entry = {"id": payment["id"], "scope": request["scope"]}
    is_undoable = payment["undo"] != "none"

    def has(fault):
        return payment["fault"] == fault and teller.has_outage()

    if not is_undoable:
        teller.book({"kind": "start", **entry})
    await teller.delay(not of and has("late"))
    if has("refund_fails" if of else "declined"):
        raise Fatal("refused by the bank")
    charge = {"kind": "charge", **entry, "key": key, "isUndoable": is_undoable}
    refund = {"kind": "refund", "key": of, "isOfKnown": payment["undo"] == "known key"}
    teller.book(refund if of else charge)
    await teller.delay(False)
    if not of and has("lost"):
        raise ConnectionError("the response was lost")
    return {"key": key, "cents": object()} if not of and has("unstorable") else {"key": key}


async def stubborn(work):
    """Goes on when it is cancelled, as a thread does."""
    task = asyncio.ensure_future(work)
    with suppress(asyncio.CancelledError):
        await asyncio.wait([task])
    return await task


async def run_order(ctx, given, teller, *, cancels_tasks=False):
    """With `cancels_tasks`, it uses forms of asyncio that JavaScript lacks."""
    beliefs = given.get("beliefs") or {"paid": [], "unpaid": [], "read": {}}
    place = Place(ctx, teller, given["order"], given["plan"], beliefs, cancels_tasks)
    generations = place.plan["generations"]
    if given.get("isClerk"):
        message = await ctx.receive("pay")
        names = {"id": message.payload, "name": message.payload}
        await place.charge({**names, "via": "step", "undo": "none", "fault": "none"})
        await message.reply()
    else:
        await place.run(generations[ctx.run.generation - 1])
    if ctx.run.generation < len(generations):
        await ctx.continue_as_new({**given, "beliefs": beliefs})
    # A signal that was lost shows as a gap.
    if "main" in beliefs["read"]:
        place.read(await place.next_signal())
    return copy.deepcopy(beliefs)


@dataclass
class Place:
    ctx: WorkflowContext
    teller: Any
    order: str
    plan: dict
    beliefs: dict
    cancels_tasks: bool
    channel: str = "main"

    @property
    def scope(self):
        return f"{self.ctx.run.id} {self.ctx.run.generation}"

    async def run(self, block):
        for one in block:
            if one["kind"] == "return":
                return
            await self.run_statement(one, one["id"])

    async def run_statement(self, one, name):
        ctx = self.ctx
        match one["kind"]:
            case "pay":
                try:
                    await self.charge(one)
                except BaseException:
                    self.beliefs["unpaid"].append(name)
                    raise
                self.beliefs["paid"].append(name)
            case "sleep" | "patch" as kind:
                if kind == "sleep" or ctx.patched(name):
                    await ctx.sleep(name, SLEEP_S)
            case "signal":
                self.read(await self.next_signal())
            case "send" | "ask" as kind:
                await self.pay_by_clerk(kind, name)
            case "approval":
                await ctx.approval(name)
            case "bids":
                close = ctx.sleep(f"{name} close", SLEEP_S)
                while bid := (
                    await ctx.race(name, {"bid": self.next_signal(), "close": close})
                ).value:
                    self.read(bid)
            case "race":
                await self.race(one, name)
            case "all" | "settled" as kind:
                await self.run_branches(kind, name, one["branches"])
            case "catch":
                with suppress(Exception):
                    await self.run(one["body"])
            case "lock":
                await self.lock(name, one["body"])
            case "child":
                plan = {"generations": [one["body"]]}
                child = WorkflowName(ORDER_FUNCTION)
                await ctx.call(name, child, {"order": self.order, "plan": plan})
            case "note":
                len((await ctx.step(name, lambda: {"text": "note"}))["text"])
            case "check":
                await ctx.step(name, fail_check)

    async def run_branches(self, kind, name, blocks):
        runs = [replace(self, channel=f"{name}-{at}").run(one) for at, one in enumerate(blocks)]
        if kind == "all" and self.cancels_tasks and hasattr(asyncio, "TaskGroup"):
            async with asyncio.TaskGroup() as group:
                for run in runs:
                    group.create_task(run)
        else:
            await asyncio.gather(*runs, return_exceptions=kind == "settled")

    async def poll(self, name):
        waits = [self.next_signal(), self.ctx.sleep(name, SLEEP_S)]
        try:
            await asyncio.wait(waits, return_when=asyncio.FIRST_COMPLETED)
        finally:
            for wait in waits:
                wait.cancel()
        if signal := next(wait for wait in waits if wait.done()).result():
            self.read(signal)

    async def lock(self, name, body):
        def book(kind):
            entry = {"kind": kind, "id": name, "scope": self.scope}
            return self.ctx.step(f"{kind} {name}", self.teller.book, entry)

        async def unlock():
            await self.ctx.sleep(f"settle {name}", "10ms")
            await book("unlock")

        try:
            await book("lock")
            await self.run(body)
        finally:
            await self.ctx.cleanup(unlock)

    def next_signal(self):
        self.beliefs["read"].setdefault(self.channel, [])
        wait = self.ctx.receive if self.plan.get("hasMessages") else self.ctx.wait_for
        return wait(self.channel)

    def read(self, signal):
        if isinstance(signal, ReceivedMessage):
            self.ctx.publish(self.channel, signal.payload)
            signal.reply(signal.payload)
            signal = signal.payload
        else:
            # It must see a reaction to a signal that comes beside other branches.
            self.ctx.publish(self.channel, signal)
        self.beliefs["read"][self.channel].append(signal)

    async def pay_by_clerk(self, kind, name):
        clerk = {"order": self.order, "plan": {**self.plan, "generations": []}, "isClerk": True}
        to = Key(ORDER_FUNCTION, f"{self.order} {name}", True, clerk)
        if kind == "ask":
            await self.ctx.ask(name, to, "pay", name)
        else:
            await self.ctx.join(f"join {name}", (await self.ctx.send(name, to, "pay", name)).run_id)
        self.beliefs["paid"].append(name)

    def charge(self, payment):
        request = {"order": self.order, "scope": self.scope, "payment": payment}

        async def move(of=None):
            work = transfer(self.teller, {**request, "of": of}, current_step())
            return await (work if payment["fault"] == "none" else stubborn(work))

        async def settle(of):
            await move(of)
            return {"settled": True}

        async def pay():
            if undo and not payment.get("isIdempotent"):
                self.teller.book({"kind": "once", "key": current_step().idempotency_key})
            return await move()

        undo = {
            "result": lambda receipt: move(receipt["key"]),
            "key": UndoByKey(settle),
            "known key": UndoByKey(move),
            "call": UndoByCall(TRANSFER_TASK, lambda receipt: {**request, "of": receipt["key"]}),
        }.get(payment["undo"])
        options = {"compensate": undo, "max_attempts": 2, "retry": {"base": 0.05, "jitter": "none"}}
        options["idempotent"] = payment.get("isIdempotent")
        if payment["via"] == "call":
            return self.ctx.call(payment["name"], TRANSFER_TASK, request, **options)
        timeout = LATE_S if payment["fault"] == "late" else 0
        limits = [{"name": "bank", "count": 1}] if self.teller.is_limited else []
        return self.ctx.step(payment["name"], pay, timeout=timeout, limits=limits, **options)

    async def race(self, one, name):
        ctx, payment = self.ctx, one.get("pay")
        if self.cancels_tasks and not payment and name[-1] in "02468":
            return await self.poll(name)

        def start():
            return self.charge(payment) if payment else self.next_signal()

        async def nested():
            branches = {"first": start(), "never": ctx.sleep(f"{name} never", "1d")}
            return (await ctx.race(f"{name} inner", branches)).value

        forms = {"bare": start, "function": lambda: start, "nested": nested}
        first = forms[one["form"]]()
        late = ctx.sleep(f"{name} deadline", 0.02 if payment else SLEEP_S)
        winner, value = await ctx.race(name, {"first": first, "late": late})
        if payment:
            self.beliefs["paid" if winner == "first" else "unpaid"].append(payment["id"])
        elif winner == "first":
            self.read(value)


def fail_check():
    raise Fatal("the added check fails")
