"""The Python side of functions-simulator.ts: it answers each event with its consequences."""

import asyncio
import json
import logging
import signal
import sys
import traceback
from base64 import b64decode, b64encode
from types import SimpleNamespace

import histories_functions
from bank_order import run_order
from shop_function import Shop

from batonq import Cancelled, LeaseLost, durable
from batonq.functions.host import _hosts, activate
from batonq.gen.wire import Checkpoint, CheckpointAck
from batonq.worker.outcome import Ended

# The test's process blocks while it waits for an answer, so it cannot time out.
ANSWER_S_MAX = 60


class SimulatedWorker(asyncio.SelectorEventLoop):
    """An event loop on the test's clock, and the teller of the bank."""

    def __init__(self, event):
        super().__init__()
        self.event, self.asks, self.answers, self.jobs = event, [], [], {}
        self.is_limited = event.get("isLimited")
        plan = event.get("plan") or event.get("shop")
        self.code_version = event.get("shop", {}).get("version")

        async def order(ctx, given, /):
            if "shop" in event:
                return await Shop(ctx, plan, self).run(plan["body"])
            given = {"plan": plan, **given} if ctx.run.id != "id1" else {**given, "plan": plan}
            return await run_order(ctx, given, self, cancels_tasks=event["cancelsTasks"])

        if plan:
            changes = {"renamed": plan.get("renamed"), "removed": plan.get("removed")}
            self.function = durable(order, **changes)
        else:
            self.function = getattr(histories_functions, event["sample"])

    def time(self):
        return self.event["nowMs"] / 1000

    def has_outage(self):
        return self.event["hasOutage"]

    def book(self, entry):
        self.ask("book", entry=entry)

    def delay(self, is_long):
        return self.ask("delay", isLong=is_long)

    def ask(self, kind, **fields):
        self.asks.append({"kind": kind, "id": len(self.answers), **fields})
        self.answers.append(self.create_future())
        return self.answers[-1]

    def take(self, event):
        self.event, self.asks = event, []
        if event["kind"] == "job":
            self.jobs[event["job"]] = SimulatedJob(self, event)
        elif event["kind"] == "stop":
            self.call_soon(self.jobs[event["job"]].stop)
        elif event["kind"] == "answer" and not self.answers[event["id"]].done():
            self.answers[event["id"]].set_result(event.get("value"))
        self.settle()
        due = [round(timer.when() * 1000) + 1 for timer in self._scheduled if not timer.cancelled()]
        return {"asks": self.asks, "dueMs": min(due, default=None)}

    def settle(self):
        self.call_soon(int)
        while self._ready:
            self.stop()
            self.run_forever()

    def kill(self):
        while tasks := asyncio.all_tasks(self):
            for task in tasks:
                task.cancel()
            self.settle()
        self.close()
        # Its hosts refer to their loop, which is also their weak key here, so none would be freed.
        _hosts.pop(self, None)


class SimulatedJob:
    """An `Activation` without threads."""

    connection, result_bytes_max, log = 1, 1024 * 1024, logging.getLogger()
    stop_reason, has_lease, has_streams, is_draining = None, True, False, False
    is_expired, waits_out_outages, predates_upgrade = False, False, False
    around_step, fatal = None, ()

    def __init__(self, worker, event):
        self.worker, self.run_id, self.number = worker, event["runId"], event["job"]
        self.info = SimpleNamespace(attempt=event["attempt"])
        self.code_version = worker.code_version
        self.listeners = []
        self.on_stop = self.listeners.append
        self.task = worker.create_task(self.run(event["input"]))

    def on_expiry(self, _callback):
        pass

    def fits(self, timeout_ms):
        return True

    def stop(self):
        self.stop_reason = Cancelled()
        for listener in self.listeners:
            listener(self.stop_reason)

    async def call(self, code, *args):
        result = code(*args)
        return await result if asyncio.iscoroutine(result) else result

    async def checkpoint(self, revision, records, plan_request=None, **_hints):
        checkpoint = Checkpoint(revision=revision, records=records, plan_request=plan_request)
        sent = b64encode(checkpoint.SerializeToString())
        ack = await self.worker.ask("checkpoint", job=self.number, sent=sent.decode())
        if ack is None:
            raise LeaseLost("stale")
        return CheckpointAck.FromString(b64decode(ack))

    async def run(self, input):
        try:
            end = {"result": await activate(self.worker.function, input, self)}
        except Ended as ended:
            end = {"code": ended.outcome.error.code, "message": ended.outcome.error.message}
        except Exception as error:
            if not isinstance(error, LeaseLost):
                traceback.print_exc()
            end = {"code": "lease_lost", "message": str(error)}
        self.worker.ask("end", job=self.number, **end)


def main():
    worker = None
    for event in map(json.loads, sys.stdin):
        signal.alarm(ANSWER_S_MAX)
        if event["kind"] == "worker":
            if worker:
                worker.kill()
            worker = SimulatedWorker(event)
        print(json.dumps(worker.take(event)), flush=True)
        signal.alarm(0)
    if worker:
        worker.kill()


if __name__ == "__main__":
    main()
