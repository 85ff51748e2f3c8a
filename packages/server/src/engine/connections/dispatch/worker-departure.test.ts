import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";

import { aDatabase } from "../../../../test/database.ts";
import { aWorkerDoor } from "../../../../test/engine/a-worker-door.ts";
import { until } from "../../../../test/until.ts";
import { WorkerDeparture } from "./worker-departure.ts";

async function aServer(t: TestContext, stopDelayMs: number, workerCount: number) {
  const { door, stream } = await aWorkerDoor(await aDatabase(t), t, { name: "stopping" });
  const workers = Array.from({ length: workerCount }, () => stream());
  await Promise.all(workers.map(({ connection }) => connection));
  const departure = new WorkerDeparture({
    workerEndpoint: door,
    stopDelayMs,
    hasOthers: () => true,
  });
  const goneCount = (): number => workers.filter(({ goodbyes }) => goodbyes.length > 0).length;
  return { departure, stream, goneCount };
}

describe("a server that is drained or stopping", () => {
  it("keeps and accepts workers during its stop delay", async (t) => {
    const { departure, stream, goneCount } = await aServer(t, 3_600_000, 1);

    const done = departure.begin("server_draining");
    await stream().connection;

    assert.equal(goneCount(), 0);
    departure.cancel();
    await done;
  });

  it("then refuses workers, and sends its own away in waves", async (t) => {
    const { departure, stream, goneCount } = await aServer(t, 0, 30);

    const done = departure.begin("server_shutdown");
    while (goneCount() === 0) await nextTurn();
    const firstWave = goneCount();
    await assert.rejects(stream().connection, { code: "unavailable" });
    await until(() => goneCount() === 30);
    await done;

    assert.equal(firstWave, 25);
  });

  it("accepts workers again when the drain is taken back", async (t) => {
    const { departure, stream, goneCount } = await aServer(t, 0, 1);
    void departure.begin("server_draining");
    await until(() => goneCount() === 1);

    departure.cancel();

    await assert.doesNotReject(stream().connection);
  });
});
