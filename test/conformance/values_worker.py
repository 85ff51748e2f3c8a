"""The Python part of values.slow.test.ts."""

import struct
import sys
from datetime import UTC, datetime, timedelta
from decimal import Decimal

import psycopg
from pydantic import BaseModel, ConfigDict

from batonq import Client, Worker, current_job, durable, task

EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
MILLISECOND = timedelta(milliseconds=1)


class PlainBox(BaseModel):
    integer: int
    float: float
    decimal: Decimal
    data: bytes
    text: str
    time: datetime
    items: list[int]
    counts: dict[str, int]
    note: str | None


class Base64Box(PlainBox):
    model_config = ConfigDict(ser_json_bytes="base64", val_json_bytes="base64")


def box_of(kind, spelling):
    items = list(range(int(spelling["count"])))
    return kind(
        integer=int(spelling["integer"]),
        float=struct.unpack(">d", bytes.fromhex(spelling["float"]))[0],
        decimal=Decimal(spelling["decimal"]),
        data=bytes.fromhex(spelling["data"]),
        text=bytes.fromhex(spelling["text"]).decode(),
        time=EPOCH + int(spelling["time"]) * MILLISECOND,
        items=items,
        counts={f"k{one}": one for one in items},
        note=None if spelling["note"] == "absent" else "present",
    )


def spelling_of(box):
    return {
        "integer": str(box.integer),
        "float": struct.pack(">d", box.float).hex(),
        "decimal": str(box.decimal),
        "data": box.data.hex(),
        "text": box.text.encode().hex(),
        "time": str((box.time - EPOCH) // MILLISECOND),
        "count": str(len(box.items)) if len(box.items) == len(box.counts) else "different",
        "note": "absent" if box.note is None else "present",
    }


def party(name, kind, client):
    @task(name=f"{name}-spell", on=f"{name}.happened", max_attempts=1)
    def spell(box: kind, /):
        return spelling_of(box)

    @task(name=f"{name}-make")
    def make(spelling: dict, /) -> kind:
        return box_of(kind, spelling)

    @task(name=f"{name}-duration", max_attempts=1)
    def duration(pause: timedelta):
        return pause // MILLISECOND

    @task(name=f"{name}-obey", max_attempts=2, retry={"base": "1ms"})
    def obey(place: str, other: str, id: str, spelling: dict):
        box, job = box_of(kind, spelling), current_job()
        match place:
            case "input":
                return client.enqueue(f"{other}-spell", box).id
            case "duration":
                pause = int(spelling["time"]) * MILLISECOND
                return client.enqueue(f"{other}-duration", {"pause": pause}).id
            case "chunk":
                job.stream("box").write(box)
                return job.id
            case "run":
                return client.runs.start(f"{other}-workflow", box).id
            case "event":
                client.emit(f"{other}.happened", box, id=id)
            case "signal":
                client.runs.handle(id).signal("go", box)
            case "message":
                client.runs.send(id, "go", box)
            case "result":
                return spelling_of(client.job(id, make).result())
            case "checkpoint":
                if (saved := job.load_checkpoint()) is not None:
                    return spelling_of(kind.model_construct(**saved))
                job.save_checkpoint(dict(box))
                raise RuntimeError("The next attempt reads the checkpoint.")
            case "transaction":
                kept = job.transaction(
                    "keep", lambda: psycopg.connect(sys.argv[1]), lambda _: box, returns=kind
                )
                if job.attempt == 1:
                    raise RuntimeError("The next attempt reads the result.")
                return spelling_of(kept)
        return None

    @durable(name=f"{name}-workflow")
    async def workflow(ctx, box: kind, /):
        kept = await ctx.step("keep", lambda: box, returns=kind)
        return await ctx.call("spell", spell.prepare(kept))

    @durable(name=f"{name}-waiter")
    async def waiter(ctx):
        return spelling_of(await ctx.wait_for("go", returns=kind))

    @durable(name=f"{name}-publisher")
    async def publisher(ctx, spelling: dict, /):
        await ctx.publish("box", box_of(kind, spelling))

    return [spell, make, duration, obey, workflow, waiter, publisher]


if __name__ == "__main__":
    with Client() as shared:
        code = [*party("py", Base64Box, shared), *party("py-plain", PlainBox, shared)]
        with Worker(code, slots=100, lease="5m"):
            print("ready", flush=True)
            sys.stdin.read()
