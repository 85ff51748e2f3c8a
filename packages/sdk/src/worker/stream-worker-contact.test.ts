import assert from "node:assert/strict";
import { once } from "node:events";
import { describe, it } from "node:test";

import {
  aLeasedJob,
  type FakeConnection,
  FakeServer,
  jobId,
  Mailbox,
} from "../../test/fake-server.ts";
import { aWorker, ManualTask } from "../../test/worker-fixture.ts";
import { LeaseLost } from "../jobs/control-errors.ts";
import { task } from "../jobs/task.ts";

const echo = task({ name: "echo", run: (input: unknown) => input });

describe("a worker that loses its connection", () => {
  it("presents what it runs and goes on with it", async (t) => {
    const manual = new ManualTask();
    const { server, clock, worker, reconnect } = await aWorker(t, {
      tasks: [manual.task],
      prefetch: 1,
      slots: 1,
    });
    void worker.start();
    const first = await server.connection();
    const { workerId } = await first.welcome();
    first.jobs(
      aLeasedJob({ jobId: jobId(1), task: "manual" }),
      aLeasedJob({ jobId: jobId(2), task: "manual", attempt: 4 }),
    );
    const run = await manual.runs.take();
    clock.advance(1_000);

    first.close();
    await reconnect();

    const second = await server.connection();
    const hello = await second.welcome();
    assert.equal(hello.workerId, workerId);
    assert.deepEqual(hello.held, [
      { jobId: jobId(1), attempt: 1, runningMs: 1_000 },
      { jobId: jobId(2), attempt: 4, runningMs: undefined },
    ]);
    assert.equal(run.ctx.signal.aborted, false);
    run.resolve("survived");
    const { outcomes } = await second.next("outcomes");
    assert.equal(outcomes[0]?.result?.toString(), '"survived"');
  });

  it("keeps a result whose upload or chunks outlast its lease, until it is stopped", async (t) => {
    const manual = new ManualTask("manual", { abortOnLeaseExpiry: true });
    const { server, clock, worker, reconnect } = await aWorker(t, {
      tasks: [manual.task],
      slots: 3,
    });
    void worker.start();
    const first = await server.connection();
    await first.welcome({ features: "streams", payloadBytesMax: 100, valueBytesMax: 10_000 });
    first.jobs(...[1, 2, 3].map((number) => aLeasedJob({ jobId: jobId(number), task: "manual" })));
    (await manual.runs.take()).resolve("x".repeat(1_000));
    const writing = await manual.runs.take();
    writing.resolve(writing.ctx.stream("out").write(1));
    const running = await manual.runs.take();
    await first.next("streamAppends");

    clock.advance(60_000);
    await reconnect();

    const { held } = await (await server.connection()).next("hello");
    assert.deepEqual(
      held.map((one) => one.jobId),
      [jobId(1), jobId(2), jobId(3)],
    );
    assert.ok(running.ctx.signal.reason instanceof LeaseLost);
    await worker.stop();
  });

  it("tells a server when its slots have changed, and goes on with what it runs", async (t) => {
    const manual = new ManualTask();
    const { server, worker, reconnect } = await aWorker(t, { tasks: [manual.task], slots: 1 });
    void worker.start();
    const first = await server.connection();
    await first.welcome();
    first.jobs(aLeasedJob({ jobId: jobId(1), task: "manual" }));
    const run = await manual.runs.take();

    worker.setSlots(2);
    await reconnect();

    const second = await server.connection();
    const hello = await second.welcome();
    assert.deepEqual([hello.slots, hello.held.length], [2, 1]);
    second.jobs(aLeasedJob({ jobId: jobId(2), task: "manual" }));
    const another = await manual.runs.take();
    assert.equal(run.ctx.signal.aborted, false);
    run.resolve(1);
    another.resolve(2);
    await second.next("outcomes");
  });

  it("numbers its connections, those without an answer too", async (t) => {
    const { server, worker, reconnect } = await aWorker(t, { tasks: [echo] });
    void worker.start();
    const numbers: number[] = [];

    const first = await server.connection();
    numbers.push((await first.next("hello")).connection);
    first.close();
    await reconnect();
    const second = await server.connection();
    numbers.push((await second.welcome()).connection);
    second.close();
    await reconnect();
    const third = await server.connection();
    numbers.push((await third.welcome()).connection);

    assert.deepEqual(numbers, [1, 2, 3]);
  });

  it("sends outcomes again that were not acknowledged, and only those", async (t) => {
    const { server, worker, reconnect } = await aWorker(t, { tasks: [echo] });
    void worker.start();
    const first = await server.connection();
    await first.welcome();
    first.jobs(aLeasedJob({ jobId: jobId(1), json: 1 }));
    const acknowledged = await first.next("outcomes");
    first.ack(acknowledged.sequence);
    first.jobs(aLeasedJob({ jobId: jobId(2), json: 2 }));
    assert.equal((await first.next("outcomes")).sequence, 2);

    first.close();
    await reconnect();

    const second = await server.connection();
    const hello = await second.welcome();
    assert.deepEqual(hello.held, [{ jobId: jobId(2), attempt: 1, runningMs: undefined }]);
    const again = await second.next("outcomes");
    assert.equal(again.sequence, 1);
    assert.deepEqual(
      again.outcomes.map(({ jobId: id, result }) => [id, result?.toString()]),
      [[jobId(2), "2"]],
    );
  });

  it("keeps outcomes that come while there is no connection", async (t) => {
    const manual = new ManualTask();
    const { server, worker, reconnect } = await aWorker(t, { tasks: [manual.task] });
    void worker.start();
    const first = await server.connection();
    await first.welcome();
    first.jobs(aLeasedJob({ task: "manual" }));
    const run = await manual.runs.take();

    first.close();
    await first.ended;
    run.resolve("in between");
    await reconnect();

    const second = await server.connection();
    await second.welcome();
    const { outcomes } = await second.next("outcomes");
    assert.equal(outcomes[0]?.result?.toString(), '"in between"');
  });

  it("drops what the new server says is not its own", async (t) => {
    const manual = new ManualTask();
    const { server, worker, reconnect } = await aWorker(t, { tasks: [manual.task, echo] });
    void worker.start();
    const first = await server.connection();
    await first.welcome();
    first.jobs(aLeasedJob({ jobId: jobId(1), task: "manual" }), aLeasedJob({ jobId: jobId(2) }));
    const run = await manual.runs.take();
    await first.next("outcomes");

    first.close();
    await reconnect();
    const second = await server.connection();
    await second.welcome({
      stale: [
        { jobId: jobId(1), attempt: 1 },
        { jobId: jobId(2), attempt: 1 },
      ],
    });

    await once(run.ctx.signal, "abort");
    assert.ok(run.ctx.signal.reason instanceof LeaseLost);
    run.resolve("unheard");
    second.jobs(aLeasedJob({ jobId: jobId(3), json: "next" }));
    const { outcomes } = await second.next("outcomes");
    assert.deepEqual(
      outcomes.map((outcome) => outcome.jobId),
      [jobId(3)],
    );
  });

  it("goes to another server when its own sends it away", async (t) => {
    const other = await FakeServer.start(t);
    const { server, worker, reconnect } = await aWorker(t, { tasks: [echo] }, other);
    const arrivals = new Mailbox<readonly [FakeServer, FakeConnection]>();
    const pass = async (from: FakeServer): Promise<void> => {
      arrivals.put([from, await from.connection()]);
      void pass(from);
    };
    void pass(server);
    void pass(other);
    void worker.start();

    const visited: string[] = [];
    for (let turn = 0; turn < 8; turn += 1) {
      const [host, connection] = await arrivals.take();
      visited.push(host === server ? "one" : "other");
      await connection.welcome();
      connection.send({ $case: "goodbye", value: { reason: "rebalanced" } });
      connection.close();
      await reconnect();
    }

    const isTurned = visited.every((name, index) => name !== visited[index - 1]);
    assert.ok(isTurned, visited.join(", "));
  });

  it("is detached meanwhile and active afterwards", async (t) => {
    const { server, worker, reconnect } = await aWorker(t, { tasks: [echo] });
    const started = worker.start();
    const first = await server.connection();
    await first.welcome();
    await started;

    first.send({ $case: "goodbye", value: { reason: "restart" } });
    first.close();
    await reconnect();
    assert.equal(worker.state, "detached");

    const second = await server.connection();
    await second.welcome();
    second.jobs(aLeasedJob());
    await second.next("outcomes");
    assert.equal(worker.state, "active");
  });

  it("gives a connection up that has left two heartbeats unanswered, and keeps its jobs", async (t) => {
    const manual = new ManualTask();
    const { server, worker, clock, reconnect } = await aWorker(t, { tasks: [manual.task] });
    void worker.start();
    const first = await server.connection();
    await first.welcome();
    first.jobs(aLeasedJob({ task: "manual" }));
    const run = await manual.runs.take();

    clock.advance(2_000);
    assert.equal((await first.next("heartbeat")).sequence, 1);
    clock.advance(2_000);
    await first.next("heartbeat");
    clock.advance(2_000);
    await reconnect();

    const hello = await (await server.connection()).next("hello");
    assert.deepEqual(hello.held, [{ jobId: aLeasedJob().jobId, attempt: 1, runningMs: 6_000 }]);
    assert.equal(run.ctx.signal.aborted, false);
  });

  it("cuts a stream whose first answer is not a welcome", async (t) => {
    const { server, worker, log } = await aWorker(t, { tasks: [echo] });
    void worker.start();
    const connection = await server.connection();

    connection.jobs(aLeasedJob());

    assert.match(await log.take(), /first message was jobs, expected welcome/);
  });
});

describe("a worker's lease", () => {
  it("counts the lease from when the answered heartbeat was sent", async (t) => {
    const manual = new ManualTask("manual", { abortOnLeaseExpiry: true });
    const { server, worker, clock } = await aWorker(t, { tasks: [manual.task] });
    void worker.start();
    const connection = await server.connection();
    await connection.welcome({ heartbeatIntervalMs: 7_000 });
    connection.jobs(aLeasedJob({ task: "manual" }));
    const run = await manual.runs.take();

    clock.advance(7_000);
    const { sequence } = await connection.next("heartbeat");
    clock.advance(900);
    connection.send({ $case: "heartbeatAck", value: { sequence, leaseMs: 8_000 } });
    connection.jobs(aLeasedJob({ jobId: jobId(2), task: "manual" }));
    await manual.runs.take();

    clock.advance(7_099);
    assert.equal(run.ctx.signal.aborted, false);
    clock.advance(1);
    assert.equal(run.ctx.signal.aborted, true);
  });

  it("sends its first heartbeat at once when the welcome was slow", async (t) => {
    const { server, worker, clock } = await aWorker(t, { tasks: [echo] });
    const started = worker.start();
    const connection = await server.connection();

    clock.advance(5_000);
    await connection.welcome();
    await started;
    clock.advance(1);

    assert.equal((await connection.next("heartbeat")).sequence, 1);
  });

  it("keeps its jobs as long as heartbeats are answered", async (t) => {
    const manual = new ManualTask();
    const { server, worker, clock } = await aWorker(t, { tasks: [manual.task] });
    void worker.start();
    const connection = await server.connection();
    await connection.welcome();
    connection.jobs(aLeasedJob({ task: "manual" }));
    const run = await manual.runs.take();

    for (let beat = 1; beat <= 20; beat += 1) {
      clock.advance(2_000);
      const { sequence } = await connection.next("heartbeat");
      connection.send({ $case: "heartbeatAck", value: { sequence, leaseMs: 8_000 } });
      connection.jobs(aLeasedJob({ jobId: jobId(1_000 + beat), task: "manual", json: beat }));
      (await manual.runs.take()).resolve(beat);
    }

    assert.equal(run.ctx.signal.aborted, false);
  });
});

describe("a worker whose handler blocks it past its lease", () => {
  it("does not start the jobs that arrived with it", async (t) => {
    const manual = new ManualTask();
    const blocking = task({ name: "blocking", run: (): void => clock.jump(600_000) });
    const { server, clock, worker } = await aWorker(t, { tasks: [blocking, manual.task] });
    void worker.start();
    const connection = await server.connection();
    await connection.welcome();

    connection.jobs(
      aLeasedJob({ jobId: jobId(1), task: "blocking" }),
      aLeasedJob({ jobId: jobId(2), task: "manual" }),
    );
    await connection.next("outcomes");

    assert.equal(manual.startedCount, 0);
  });
});
