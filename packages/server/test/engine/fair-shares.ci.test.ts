import assert from "node:assert/strict";
import { before, beforeEach, describe, it } from "node:test";

import type { Operations } from "../../src/app/operations.ts";
import { LOCAL_ADMINISTRATOR } from "../../src/base/scope.ts";
import type { Database } from "../../src/db/db.ts";
import type { JobSpec } from "../../src/engine/jobs/domain/job-spec.ts";
import { fairSharePrune } from "../../src/engine/limits/store/fair-share.ts";
import {
  anEngine,
  aPlayedWorker,
  refOf,
  type PlayedWorker,
  type StartedEngine,
} from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";

describe("customers who share a queue", () => {
  const cleanup = suiteCleanup();
  let db: Database;
  let engine: StartedEngine;
  let operations: Operations;
  let namespace: string;
  let number = 0;
  before(async () => {
    db = await aDatabase(cleanup);
    engine = await anEngine(db, cleanup);
    // That pass comes about a second after the start, and forgets the places of empty lines.
    await until(() =>
      engine.counting.loops.figures().some((loop) => loop.name === "prune" && loop.passCount > 0),
    );
  });
  beforeEach(async () => {
    number += 1;
    namespace = `n${number}`;
    await (await engine.entrance.enterAs(LOCAL_ADMINISTRATOR, namespace)).taskPut({ name: "t" });
    operations = await engine.entrance.enterAs(LOCAL_ADMINISTRATOR, namespace);
    await operations.limitPut({ name: "customers", key: "${input.who}", weight: "1" });
  });

  const HOUR_MS = 3_600_000;
  /** One job for each letter; `-` is a job without a customer. */
  const submit = (customers: string, different: Partial<JobSpec> = {}) =>
    operations.submit(
      customers.split("").map((who) => ({
        task: "t",
        input: JSON.stringify(who === "-" ? {} : { who }),
        ...different,
      })),
    );
  const aWorker = (name = "t") => aPlayedWorker(engine, { namespace, slots: 1, tasks: [{ name }] });
  /** Runs the next jobs. @returns their customers, sorted */
  const run = async (worker: PlayedWorker, count: number): Promise<string> => {
    const customers: string[] = [];
    while (customers.length < count) {
      const job = await worker.job();
      customers.push(job.input[8] ?? "-");
      await worker.succeed(job);
    }
    return customers.sort().join("");
  };
  const skipDelays = async (): Promise<void> => {
    await engine.skipTime(HOUR_MS);
    await until(async () =>
      (await operations.queueList()).every((queue) => queue.scheduledCount === 0),
    );
  };

  // First, as it counts the places of all namespaces.
  it("are forgotten when their jobs have run, and not before", async () => {
    await submit("aab");
    assert.equal(await fairSharePrune(db, 1_000), 0);

    await run(await aWorker(), 3);

    assert.equal(await fairSharePrune(db, 1_000), 2);
  });

  it("take turns when the jobs of one were delayed", async () => {
    await submit("aaaaaa", { delayMs: HOUR_MS });
    await submit("bbbbbb");

    await skipDelays();

    assert.equal(await run(await aWorker(), 6), "aaabbb");
  });

  it("lose no turn for jobs that are not due", async () => {
    await submit("aaa", { delayMs: HOUR_MS });
    await submit("a", { delayMs: HOUR_MS, uniqueKey: "later" });

    await submit("aaaaaabbbbbb");

    assert.equal(await run(await aWorker(), 6), "aaabbb");
  });

  const returns = {
    "wait for their next attempts": [{ kind: "snoozed", delayMs: HOUR_MS }, skipDelays],
    "are redriven": [{ kind: "failed" }, () => operations.redriveMany({ task: "t" }, undefined)],
  } as const;
  for (const [how, [outcome, bringBack]] of Object.entries(returns)) {
    it(`take turns when the jobs of one ${how}`, async () => {
      const jobs = await submit("aaaaaa");
      const worker = await aWorker();
      for (const _ of jobs) {
        await worker.connection.outcomes([
          { ...refOf(await worker.job()), ...outcome, durationMs: 1 },
        ]);
      }
      await operations.queuePause("default", undefined);
      await submit("bbbbbb");

      await bringBack();

      await operations.queueResume("default");
      // The last turn before was that of a.
      assert.equal(await run(worker, 7), "aaabbbb");
    });
  }

  it("lose no turn for the jobs of another task", async () => {
    await operations.taskPut({ name: "other" });
    await submit("aaaaaa", { task: "other" });
    await run(await aWorker("other"), 6);

    await submit("bbbbbba");

    assert.equal(await run(await aWorker(), 2), "ab");
  });

  it("take turns with jobs that have no customer, but another limit", async () => {
    await operations.limitPut({ name: "all", count: 100 });

    await submit("------aaaaaa");

    assert.equal(await run(await aWorker(), 6), "---aaa");
  });
});
