"""Tasks and workflows for the tests."""

from datetime import date
from decimal import Decimal

from pydantic import BaseModel

from batonq import current_job, durable, task


class Receipt(BaseModel):
    amount: Decimal
    day: date


@task
def echo(value=None, /):
    return value


@task(queue="payments", limits=[{"count": 5, "weight": 1}])
def charge(amount: Decimal) -> Receipt:
    current_job().log.info("charging", extra={"cents": 1})
    return Receipt(amount=amount, day=date(2027, 1, 2))


@task(max_attempts=1)
def divide(by: int) -> float:
    return 1 / by


@task(retry={"base": 0})
def dictate() -> None:
    job = current_job()
    for word in ("one", "two\n\nlines"):
        job.stream("words").write(f"{word} {job.attempt}")
    if job.attempt == 1:
        raise ValueError("once more")


@durable
async def account(ctx, balance: int) -> int:
    while True:
        message = await ctx.receive("deposit")
        if message.payload is None:
            return balance
        balance = balance * 10 + message.payload  # Its digits show the order.
        await ctx.publish("balance", balance)
        await message.reply(balance)


@durable
async def payout(ctx) -> Decimal:
    await ctx.approval("check")
    return await ctx.wait_for("amount", returns=Decimal)
