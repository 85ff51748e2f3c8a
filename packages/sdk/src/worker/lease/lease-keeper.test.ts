import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";

import { aLeasedJob, jobId, type FakeConnection } from "../../../test/fake-server.ts";
import { aWorker, ManualTask } from "../../../test/worker-fixture.ts";
import { ORPHANED_MS } from "../../base/limits.ts";
import { LeaseLost } from "../../jobs/control-errors.ts";
import { task, type TaskSettings } from "../../jobs/task.ts";
import type { WorkerOptions } from "../options.ts";

/** The length of the lease that the fake server grants in its welcome message. */
const LEASE_MS = 8_000;

/** A worker that runs job 1, on a server that answers no heartbeat. */
async function aBusyWorker(
  t: TestContext,
  {
    settings = { abortOnLeaseExpiry: true },
    ...options
  }: Partial<WorkerOptions> & { settings?: Omit<TaskSettings, "name"> } = {},
) {
  const manual = new ManualTask("manual", settings);
  const fixture = await aWorker(t, { tasks: [manual.task], leaseMs: LEASE_MS, ...options });
  void fixture.worker.start();
  const first = await fixture.server.connection();
  // The stream stays open for as long as the tests need it.
  await first.welcome({ heartbeatIntervalMs: 10 * ORPHANED_MS });
  first.jobs(aLeasedJob({ jobId: jobId(1), task: "manual" }));
  const run = await manual.runs.take();
  const reconnect = async () => {
    first.close();
    await fixture.reconnect();
    return fixture.server.connection();
  };
  /** The first try after a failure waits only briefly for its welcome. The second one waits for longer than the lease lasts. */
  const reconnectTwice = async () => {
    (await reconnect()).close();
    while (!(await fixture.log.take()).endsWith("; reconnecting"));
    fixture.clock.advance(1_000);
    return fixture.server.connection();
  };
  return { ...fixture, manual, first, run, reconnect, reconnectTwice };
}

async function nextEnding(connection: FakeConnection) {
  const [outcome] = (await connection.next("outcomes")).outcomes;
  return [outcome?.kind, outcome?.error?.code];
}

describe("a worker whose lease has expired", () => {
  it("claims a running attempt on its next connection, and reports its result", async (t) => {
    const { clock, run, reconnect } = await aBusyWorker(t);

    clock.advance(120_000);
    const second = await reconnect();
    const { held } = await second.welcome();
    run.resolve("done");

    assert.deepEqual(held, [{ jobId: jobId(1), attempt: 1, runningMs: 120_000 }]);
    assert.deepEqual(await nextEnding(second), ["succeeded", undefined]);
  });

  it("does not abort a handler that first asks for its signal after the lease was confirmed", async (t) => {
    const { clock, run, manual, reconnect } = await aBusyWorker(t);
    clock.advance(LEASE_MS);

    const second = await reconnect();
    await second.welcome();
    second.jobs(aLeasedJob({ jobId: jobId(2), task: "manual" }));
    await manual.runs.take();

    assert.equal(run.ctx.signal.aborted, false);
  });

  it("aborts a handler with abortOnLeaseExpiry that uses its signal, and drops what it returns", async (t) => {
    const { clock, run, first } = await aBusyWorker(t);
    const { signal } = run.ctx;

    clock.advance(LEASE_MS - 1);
    const wasAborted = signal.aborted;
    clock.advance(1);
    run.resolve("half done");

    assert.deepEqual([wasAborted, signal.reason instanceof LeaseLost], [false, true]);
    assert.deepEqual(await nextEnding(first), ["lost", "lease_lost"]);
  });

  it("keeps the attempt of an aborted handler until that handler has ended", async (t) => {
    const { clock, run, reconnect } = await aBusyWorker(t);
    clock.advance(LEASE_MS);
    assert.equal(run.ctx.signal.aborted, true);

    const second = await reconnect();
    const { held } = await second.welcome();

    assert.deepEqual([held.length, second.waiting("outcomes")], [1, 0]);
  });

  it("aborts a suspended handler even if an answer is read before the timers run", async (t) => {
    const { clock, run, manual, reconnect } = await aBusyWorker(t);
    const { signal } = run.ctx;
    const second = await reconnect();

    clock.jump(LEASE_MS);
    await second.welcome({ leaseMs: 2 * LEASE_MS });
    second.jobs(aLeasedJob({ jobId: jobId(2), task: "manual" }));
    await manual.runs.take();

    assert.equal(signal.aborted, true);
  });

  for (const [abortOnLeaseExpiry, isAborted] of [
    [undefined, false],
    [true, true],
  ] as const) {
    it(`${isAborted ? "aborts" : "keeps"} a handler whose abortOnLeaseExpiry is ${abortOnLeaseExpiry}`, async (t) => {
      const manual = new ManualTask();
      const current = task({ name: "manual", abortOnLeaseExpiry, run: manual.task.run });
      const { server, worker, clock } = await aWorker(t, { tasks: [current] });
      void worker.start();
      const connection = await server.connection();
      await connection.welcome();
      connection.jobs(aLeasedJob({ task: "manual" }));
      const { signal } = (await manual.runs.take()).ctx;

      clock.advance(LEASE_MS);

      assert.equal(signal.aborted, isAborted);
    });
  }

  it("aborts every handler when no server has answered for five minutes", async (t) => {
    const { clock, run } = await aBusyWorker(t, { settings: { abortOnLeaseExpiry: false } });
    const { signal } = run.ctx;

    clock.advance(ORPHANED_MS - 1);
    const wasAborted = signal.aborted;
    clock.advance(1);

    assert.deepEqual([wasAborted, signal.aborted], [false, true]);
  });

  it("returns the jobs that wait for a slot, so that they cannot time out unstarted", async (t) => {
    const { clock, first, manual, reconnectTwice } = await aBusyWorker(t, {
      slots: 1,
      prefetch: 1,
    });
    first.jobs(aLeasedJob({ jobId: jobId(2), task: "manual" }));
    const second = await reconnectTwice();

    clock.advance(LEASE_MS);
    await second.welcome();

    assert.deepEqual([await nextEnding(second), manual.startedCount], [["snoozed", undefined], 1]);
  });

  it("does not start a job that arrives, and returns it when the server times it out", async (t) => {
    const { clock, first, manual } = await aBusyWorker(t);
    clock.advance(LEASE_MS);

    first.jobs(aLeasedJob({ jobId: jobId(2), task: "manual" }));
    first.stop({ jobId: jobId(2), attempt: 1, reason: "timed_out", graceMs: 0, message: "" });

    assert.deepEqual([await nextEnding(first), manual.startedCount], [["snoozed", undefined], 1]);
  });

  it("postpones a job's next attempt while the stale handler still runs", async (t) => {
    const { clock, run, manual, reconnect } = await aBusyWorker(t);
    clock.advance(LEASE_MS);
    const second = await reconnect();
    await second.welcome({ stale: [{ jobId: jobId(1), attempt: 1 }] });

    second.jobs(aLeasedJob({ jobId: jobId(1), task: "manual", attempt: 2 }));
    const postponed = await second.next("outcomes");
    second.ack(postponed.sequence);
    run.resolve("too late");
    second.jobs(aLeasedJob({ jobId: jobId(1), task: "manual", attempt: 3 }));

    assert.partialDeepStrictEqual(postponed.outcomes, [{ attempt: 2, kind: "snoozed" }]);
    assert.equal((await manual.runs.take()).ctx.job.attempt, 3);
  });
});

describe("a draining worker that no server answers", () => {
  it("waits for a server, and then delivers its result", async (t) => {
    const { clock, worker, run, reconnectTwice } = await aBusyWorker(t, { settings: {} });
    const drained = worker.drain();
    const second = await reconnectTwice();

    clock.advance(LEASE_MS);
    run.resolve("done");
    await second.welcome({ leaseMs: 2 * LEASE_MS });
    const { sequence, outcomes } = await second.next("outcomes");
    second.ack(sequence);
    second.send({ $case: "heartbeatAck", value: { sequence: 1, leaseMs: LEASE_MS } });
    await drained;

    assert.equal(outcomes[0]?.kind, "succeeded");
  });

  for (const [abortOnLeaseExpiry, endsAfterMs] of [
    [true, LEASE_MS],
    [false, ORPHANED_MS],
  ] as const) {
    it(`ends after ${endsAfterMs} ms if abortOnLeaseExpiry is ${abortOnLeaseExpiry}`, async (t) => {
      const { clock, worker, reconnect } = await aBusyWorker(t, {
        settings: { abortOnLeaseExpiry },
      });
      void worker.drain();
      await reconnect();

      clock.advance(endsAfterMs - 1);
      const before = worker.state;
      clock.advance(1);

      assert.deepEqual([before, worker.state], ["draining", "stopped"]);
    });
  }
});

describe("a batch with a job whose stale handler still runs", () => {
  it("is postponed from that job on, so that no later job of an ordered key overtakes it", async (t) => {
    const { clock, manual, reconnect } = await aBusyWorker(t);
    clock.advance(LEASE_MS);
    const second = await reconnect();
    await second.welcome({ stale: [{ jobId: jobId(1), attempt: 1 }] });
    const item = { task: "manual", batchId: "b" };

    second.jobs(
      aLeasedJob({ ...item, jobId: jobId(1), attempt: 2 }),
      aLeasedJob({ ...item, jobId: jobId(2), followsItem: true }),
    );

    const { outcomes } = await second.next("outcomes");
    assert.deepEqual(
      [outcomes.map(({ kind }) => kind), manual.startedCount],
      [["snoozed", "snoozed"], 1],
    );
  });
});
