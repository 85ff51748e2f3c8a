import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { describe, it, type TestContext } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";

import { aDatabase } from "../../../../test/database.ts";
import { aWorkerDoor } from "../../../../test/engine/a-worker-door.ts";
import { testCleanup } from "../../../../test/suite.ts";
import { until } from "../../../../test/until.ts";
import { DEFAULT_NAMESPACE } from "../../../base/scope.ts";
import { refusalList } from "../../cluster/store/refusal.ts";
import { WorkerDeparture } from "./worker-departure.ts";

async function aServer(t: TestContext, stopDelayMs: number, workerCount: number) {
  const cleanup = testCleanup(t);
  const db = await aDatabase(cleanup);
  const { door, stream } = await aWorkerDoor(db, cleanup, { name: "stopping" });
  const workers = Array.from({ length: workerCount }, () => stream());
  await Promise.all(workers.map(({ connection }) => connection));
  const cluster = { hasOthers: true };
  const departure = new WorkerDeparture({
    workerEndpoint: door,
    stopDelayMs,
    hasOthers: () => cluster.hasOthers,
  });
  cleanup.after(() => departure.undrain());
  const goneCount = (): number => workers.filter(({ goodbyes }) => goodbyes.length > 0).length;
  return { db, door, departure, cluster, stream, workers, goneCount };
}

describe("a server that is drained or stopping", () => {
  it("keeps and accepts workers during its stop delay", async (t) => {
    const { departure, stream, goneCount } = await aServer(t, 3_600_000, 1);

    departure.drain();
    await stream().connection;

    assert.equal(goneCount(), 0);
  });

  it("then refuses workers, and sends its own away in waves", async (t) => {
    const { departure, stream, goneCount } = await aServer(t, 0, 30);

    const done = departure.shutDown();
    while (goneCount() === 0) await nextTurn();
    const firstWave = goneCount();
    await assert.rejects(stream().connection, { code: "unavailable" });
    await until(() => goneCount() === 30);
    await done;

    assert.equal(firstWave, 25);
  });

  it("accepts workers again when the drain is taken back", async (t) => {
    const { departure, stream, goneCount } = await aServer(t, 0, 1);
    departure.drain();
    await until(() => goneCount() === 1);

    departure.undrain();

    await assert.doesNotReject(stream().connection);
  });
});

describe("a draining server", () => {
  it("takes back a worker that returns, and asks it again later", async (t) => {
    const { departure, stream, workers, goneCount } = await aServer(t, 0, 1);
    departure.drain();
    await until(() => goneCount() === 1);

    const back = stream({ instance: workers[0]?.instance ?? "", connection: 2 });

    await back.connection;
    await until(() => back.goodbyes.includes("server_draining"));
  });

  it("keeps out an idle newcomer, and records that", async (t) => {
    const { db, door, stream } = await aServer(t, 0, 0);
    door.setDraining(true);
    const instance = randomUUID();

    for (const connection of [1, 2, 3])
      await assert.rejects(stream({ instance, connection }).connection, { message: /is drained/ });

    const refusals = await refusalList(db, DEFAULT_NAMESPACE.namespaceId);
    assert.deepEqual(
      refusals.map(({ name }) => name),
      ["played"],
    );
  });

  it("accepts a newcomer with running jobs at its second try", async (t) => {
    const { door, stream } = await aServer(t, 0, 0);
    door.setDraining(true);
    const hello = { instance: randomUUID(), held: [{ jobId: randomUUID(), attempt: 1 }] };

    await assert.rejects(stream(hello).connection, { code: "unavailable" });

    await assert.doesNotReject(stream({ ...hello, connection: 2 }).connection);
  });

  it("accepts all workers while no other server is in service", async (t) => {
    const { door, departure, cluster, stream } = await aServer(t, 0, 0);
    departure.drain();
    await until(() => door.isDraining);

    cluster.hasOthers = false;
    await until(() => door.isOpen);

    await assert.doesNotReject(stream().connection);
  });
});
