/** Jobs with `idempotent: false` on two servers. The test plays the workers and the reaper, so no lease has to expire. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { before, describe, it } from "node:test";

import * as fc from "fast-check";

import type { Operations } from "../../src/app/operations.ts";
import type { Database } from "../../src/db/db.ts";
import { sql } from "../../src/db/sql.ts";
import type { ReportedOutcome } from "../../src/engine/outcomes/domain/outcome.ts";
import type { TaskDefinition } from "../../src/engine/queues/domain/task-view.ts";
import type { WorkerVersion } from "../../src/engine/workers/store/worker.ts";
import { NO_OWNERS } from "../../src/engine/jobs/transactions/job-owner.ts";
import { reapGoneWorker, reapWorker } from "../../src/engine/outcomes/transactions/sweep.ts";
import {
  anEngine,
  aPlayedWorker,
  refOf,
  type PlayedWorker,
  type StartedEngine,
} from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { SEED } from "../seed.ts";
import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";

const failure = (kind: ReportedOutcome["kind"], code: string): ReportedOutcome => ({
  kind,
  error: { code, message: "a\0b" },
});
const WITHOUT_EFFECT: readonly ReportedOutcome[] = [
  { kind: "snoozed", delayMs: 0 },
  { kind: "snoozed", delayMs: 0, isUnstarted: true },
  { kind: "retry", delayMs: 0 },
];
const AFTER_EFFECT: readonly (ReportedOutcome | "killed")[] = [
  failure("retry", "Error"),
  failure("retry", "process_crashed"),
  failure("timed_out", "heartbeat_timed_out"),
  failure("lost", "worker_stopped"),
  failure("lost", "lease_lost"),
  failure("lost", "event_loop_blocked"),
  failure("failed", "invalid_result"),
  "killed",
];
const DECLARED_BY = ["job", "replaced definition", "later worker", "other worker"] as const;

describe("a job that is not idempotent", () => {
  const cleanup = suiteCleanup();
  let db: Database;
  let first: StartedEngine;
  let second: StartedEngine;
  let operations: Operations;
  before(async () => {
    db = await aDatabase(cleanup);
    first = await anEngine(db, cleanup);
    second = await anEngine(db, cleanup, { name: "second" });
    ({ operations } = first);
  });

  async function kill({ connection, instance }: PlayedWorker): Promise<void> {
    await connection.closed(false);
    const [key] = await db.query<WorkerVersion>(
      sql`select id, xmin::text::bigint as version from baton.worker where instance = ${instance}`,
    );
    await reapWorker(db, NO_OWNERS, key ?? assert.fail());
  }
  async function endOf(id: string): Promise<string> {
    const { state, error } = await operations.jobGet(id);
    return `${state} ${error?.code}`;
  }
  async function aRunningJob(by: (typeof DECLARED_BY)[number]) {
    const plain: TaskDefinition = { name: randomUUID(), maxAttempts: 9 };
    const declared = { ...plain, idempotent: false };
    await operations.taskPut(by === "replaced definition" ? declared : plain);
    await operations.submit([{ task: plain.name, input: "1", idempotent: by !== "job" }]);
    if (by === "other worker")
      await aPlayedWorker(second, { tasks: [declared], queues: ["other"] });
    const tasks = [by === "later worker" ? declared : plain];
    const worker = await aPlayedWorker(first, { tasks });
    await operations.taskPut(plain);
    return { worker, tasks, task: plain.name, job: await worker.job() };
  }

  it("goes on until an attempt may have had its effect, wherever that is declared", async () => {
    const stories = fc.tuple(
      fc.array(fc.constantFrom(...WITHOUT_EFFECT), { maxLength: 2 }),
      fc.boolean(),
    );
    const drawn = await fc.sample(stories, {
      seed: SEED,
      numRuns: DECLARED_BY.length * AFTER_EFFECT.length,
    });
    for (const by of DECLARED_BY) {
      for (const last of AFTER_EFFECT) {
        const [harmless, changesServer] = drawn.pop() ?? assert.fail();
        const { tasks, ...running } = await aRunningJob(by);
        let { worker, job } = running;
        for (const outcome of harmless) {
          await worker.connection.outcomes([{ ...refOf(job), ...outcome }]);
          job = await worker.job();
        }
        const hello = { tasks, instance: worker.instance, connection: 2, held: [refOf(job)] };
        if (changesServer) worker = await aPlayedWorker(second, hello);

        if (last === "killed") await kill(worker);
        else await worker.connection.outcomes([{ ...refOf(job), ...last }]);

        assert.equal(await endOf(job.id), "dead in_doubt", JSON.stringify([by, last]));
      }
    }
  });

  for (const began of ["at most once", "idempotent"] as const) {
    for (const end of ["lost", "lost on another server", "killed"] as const) {
      it(`is in doubt if it began as ${began}, its task is then reversed, and it is ${end}`, async () => {
        const plain: TaskDefinition = { name: randomUUID(), maxAttempts: 9 };
        const declared = { ...plain, idempotent: false };
        const tasks = [plain];
        let worker = await aPlayedWorker(first, { tasks });
        await operations.submit([{ task: plain.name, input: "1" }]);
        // The job's row lacks the declaration, and so does the worker. Only the second attempt can begin under it.
        const snoozed = await worker.job();
        if (began === "at most once") await operations.taskPut(declared);
        await worker.connection.outcomes([{ ...refOf(snoozed), kind: "snoozed", delayMs: 0 }]);
        const job = await worker.job();
        const hello = { tasks, instance: worker.instance, connection: 2, held: [refOf(job)] };
        const last = end === "lost on another server" ? second : first;
        await last.operations.taskPut(began === "at most once" ? plain : declared);
        if (last === second) worker = await aPlayedWorker(second, hello);

        if (end === "killed") await kill(worker);
        else
          await worker.connection.outcomes([{ ...refOf(job), ...failure("lost", "lease_lost") }]);

        assert.equal(await endOf(job.id), "dead in_doubt");
      });
    }
  }

  it("is in doubt when it is found with a worker that was lost earlier", async () => {
    const { worker, job } = await aRunningJob("job");
    await worker.connection.closed(false);
    await db.query(
      sql`update baton.worker set gone_at = now() where instance = ${worker.instance}`,
    );

    await until(async () => {
      await reapGoneWorker(db, NO_OWNERS);
      return (await operations.jobGet(job.id)).state !== "running";
    });

    assert.equal(await endOf(job.id), "dead in_doubt");
  });

  it("has a task that loses the declaration with its last worker", async () => {
    const { worker, task } = await aRunningJob("later worker");
    assert.equal((await operations.taskGet(task)).idempotent, false);

    await kill(worker);

    assert.equal((await operations.taskGet(task)).idempotent, undefined);
  });

  it("is redriven only by its id while it is in doubt, and then for one attempt", async () => {
    const { worker, job, task } = await aRunningJob("later worker");
    await operations.submit([{ task, input: "2" }]);
    await worker.connection.outcomes([
      { ...refOf(job), ...failure("retry", "Error") },
      { ...refOf(await worker.job()), ...failure("failed", "in_doubt") },
    ]);

    const many = await operations.redriveMany({ task }, undefined);
    assert.deepEqual(many, { redrivenCount: 1, hasMore: false, inDoubtCount: 1 });
    assert.equal((await worker.job()).input, "2");
    const { id } = await operations.bulkRedrive({ task }, undefined);
    await until(async () => (await operations.bulkGet(id)).state === "done");
    assert.deepEqual((await operations.bulkGet(id)).skipped, [
      { jobId: job.id, reason: "in_doubt" },
    ]);

    await operations.redrive(job.id);
    await worker.connection.outcomes([{ ...refOf(await worker.job()), kind: "retry" }]);
    assert.equal(await endOf(job.id), "dead in_doubt");
  });
});
