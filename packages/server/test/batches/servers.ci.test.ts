/** Batches on two servers. The test plays the workers, so no lease has to expire. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { before, describe, it } from "node:test";

import { LOST_ATTEMPTS_MAX } from "../../src/base/limits.ts";
import { LOCAL_ADMINISTRATOR } from "../../src/base/scope.ts";
import {
  anEngine,
  aPlayedWorker,
  refOf,
  type PlayedWorker,
  type StartedEngine,
} from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { suiteCleanup } from "../suite.ts";

const tasks = [{ name: "index", maxAttempts: 1, batch: { size: 100, waitMs: 0 } }];

/** Everything that a worker has been given, once there is something. */
async function take(worker: PlayedWorker) {
  const first = await worker.job();
  return [
    first,
    ...(await Promise.all(Array.from({ length: worker.waiting.length }, () => worker.job()))),
  ];
}

describe("a batch", () => {
  const cleanup = suiteCleanup();
  let engines: readonly [StartedEngine, StartedEngine];
  before(async () => {
    const db = await aDatabase(cleanup);
    engines = [await anEngine(db, cleanup), await anEngine(db, cleanup, { name: "second" })];
  });

  async function submit(namespace: string, length: number) {
    const operations = await engines[0].entrance.enterAs(LOCAL_ADMINISTRATOR, namespace);
    await operations.submit(
      Array.from({ length }, (_, n) => ({ task: "index", input: String(n) })),
    );
    return operations;
  }

  it("that crashes its worker costs only the culprit its losses", async () => {
    const worker = await aPlayedWorker(engines[1], { namespace: "crashes", tasks, slots: 1 });
    const operations = await submit("crashes", 100);
    const losses: number[] = [];
    let [isDead, crashCount] = [false, 0];

    while (!isDead || losses.length < 99) {
      const items = await take(worker);
      const culprit = items.find(({ input }) => input === "0");
      const kind = culprit ? "lost" : "succeeded";
      await worker.connection.outcomes(items.map((item) => ({ ...refOf(item), kind })));
      if (culprit === undefined)
        losses.push(...items.map((item) => item.lostCount + item.crashCount));
      else
        [isDead, crashCount] = [
          (await operations.jobGet(culprit.id)).state === "dead",
          crashCount + 1,
        ];
    }

    assert.deepEqual(new Set(losses), new Set([0]));
    assert.equal(crashCount, 7 + LOST_ATTEMPTS_MAX);
  });

  it("takes one slot on the next server, which sends one that never arrived as a whole", async () => {
    const hello = { namespace: "moves", tasks, instance: randomUUID() };
    const first = await aPlayedWorker(engines[0], { ...hello, slots: 2, connection: 1 });
    const operations = await submit("moves", 400);
    const items = await take(first);

    const held = items.slice(0, 100).map(refOf);
    const moved = await aPlayedWorker(engines[1], { ...hello, slots: 3, connection: 2, held });

    const given = await Promise.all(Array.from({ length: 200 }, () => moved.job()));
    assert.deepEqual(
      new Set(given.slice(0, 100).map(({ id }) => id)),
      new Set(items.slice(100).map(({ id }) => id)),
    );
    const [view] = await operations.workerList();
    assert.deepEqual([view?.busySlots, view?.runningCount], [3, 300]);
  });
});
