/**
 * Whatever happens to jobs, in whatever order: the tables say what a small model in memory says. A failure prints the
 * shortest sequence of commands found and the seed; `fc.assert`'s third argument takes both to see it again.
 */
import assert from "node:assert/strict";
import { randomBytes, randomUUID } from "node:crypto";
import { before, describe, it } from "node:test";
import * as fc from "fast-check";

import type { Database } from "../../src/db/db.ts";
import { sql } from "../../src/db/sql.ts";
import { EndWriter } from "../../src/engine/outcomes/dispatch/end-writer.ts";
import { serverStart } from "../../src/engine/cluster/store/server.ts";
import type { NewWorker } from "../../src/engine/workers/store/worker.ts";
import { NO_OWNERS } from "../../src/engine/jobs/transactions/job-owner.ts";
import { aStoppedClock, type StoppedClock } from "../a-clock.ts";
import { aDatabase } from "../database.ts";
import { suiteCleanup } from "../suite.ts";
import { attachOne, aLane, present } from "./a-job.ts";
import { jobCommands } from "./model/job-commands.ts";
import { JobModel } from "./model/job-model.ts";
import { LEASE_MS, NAMESPACE, QUEUES, Tables, WORKERS } from "./model/job-tables.ts";

const RUNS = 50;
const COMMANDS_MAX = 40;

describe("the tables of jobs", () => {
  const cleanup = suiteCleanup();
  let db: Database;
  let clock: StoppedClock;
  let writer: EndWriter;
  before(async () => {
    db = await aDatabase(cleanup);
    clock = await aStoppedClock(db);
    writer = new EndWriter({
      db,
      owners: NO_OWNERS,
      announce: () => undefined,
      onError: (error) => assert.fail(String(error)),
    });
  });

  /** Empty tables with two queues and two connected workers. */
  const setUp = async (): Promise<{ model: JobModel; real: Tables }> => {
    for (const table of [sql`job`, sql`job_finished`, sql`attempt`, sql`idempotency`, sql`worker`])
      await db.query(sql`delete from baton.${table}`);
    const queueNames = QUEUES.map((queue) => `${queue}-${randomBytes(4).toString("hex")}`);
    const laneIds: number[] = [];
    for (const queue of queueNames) laneIds.push(await aLane(db, queue));
    const serverId = await serverStart(db, "test-server", "0.0.0");
    const newWorkers = Array.from({ length: WORKERS }, () => aNewWorker(serverId));
    const workerIds: number[] = [];
    for (const worker of newWorkers) {
      workerIds.push(present(await attachOne(db, worker)).id);
    }
    const [last] = await db.query<{ sequence: number }>(
      sql`select coalesce(max(sequence), 0) as sequence from baton.event`,
    );
    return {
      model: new JobModel(clock.nowMs, workerIds.length),
      real: new Tables(
        { db, writer, clock, queueNames, laneIds, newWorkers, workerIds },
        last?.sequence ?? 0,
      ),
    };
  };

  it("are as a model of them after every command", async () => {
    await fc.assert(
      fc.property(
        fc.commands([...jobCommands], { maxCommands: COMMANDS_MAX, size: "max" }),
        (commands) => fc.asyncModelRun(setUp, commands),
      ),
      { numRuns: RUNS },
    );
  });
});

/** A worker as it books itself in. */
function aNewWorker(serverId: number): NewWorker {
  return {
    namespaceId: NAMESPACE,
    instance: randomUUID(),
    connection: 1,
    serverId,
    name: "played",
    host: "localhost",
    pid: 1,
    sdk: "test/0",
    slots: 10,
    tasks: ["noop"],
    queues: ["default"],
    labels: {},
    leaseMs: LEASE_MS,
  };
}
