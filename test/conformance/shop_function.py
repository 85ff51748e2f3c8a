"""Interprets a shop's plan, as test/repairs/shop-function.ts does."""

import asyncio
import json
from functools import partial

from batonq import Fatal, StepFailed, current_step


class Shop:
    def __init__(self, ctx, plan, network):
        self.ctx, self.plan, self.network = ctx, plan, network

    async def send(self, verb, what, is_keyed):
        reference = current_step().idempotency_key
        request = {"verb": verb, "what": what, "reference": reference, "isKeyed": is_keyed}
        await self.network.delay(False)
        response = json.loads(await self.network.ask("request", request=request))
        if fault := response.get("fault"):
            raise Fatal(fault) if fault == "refused" else ConnectionError(fault)
        return response.get("value")

    async def act(self, one):
        async def code():
            return await self.send(one["verb"], one["what"], one.get("idempotent", True))

        async def release(_result):
            await self.send("release", one["what"], True)

        options = {"idempotent": one["idempotent"]} if "idempotent" in one else {}
        options |= {"compensate": release} if one.get("isCompensated") else {}
        name = self.plan["newNames"].get(one["name"], one["name"])
        try:
            return await self.ctx.step(name, code, max_attempts=1, **options)
        except StepFailed:
            if not one.get("isOptional"):
                raise

    async def run(self, block):
        for one in block:
            match one["kind"]:
                case "act" if one.get("hasSibling"):
                    both = self.act(one), self.ctx.sleep("sibling", 0.3)
                    for error in filter(None, await asyncio.gather(*both, return_exceptions=True)):
                        raise error
                case "act" if one["what"] != "deposit" or not self.plan.get("dropsDeposit"):
                    await self.act(one)
                case "sleep":
                    await self.ctx.sleep(one["name"], 0.1)
                case "each":
                    for what in await self.act(one["list"]):
                        name = f"pay {what}" if one["isNamed"] else "pay"
                        await self.act({**one["pay"], "what": what, "name": name})
                case "catch":
                    try:
                        await self.run(one["body"])
                    except StepFailed:
                        await self.act(one["act"])
                        raise
                case "finally":
                    try:
                        await self.run(one["body"])
                    finally:
                        await self.ctx.cleanup(partial(self.act, one["act"]))
