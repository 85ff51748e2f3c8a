/** Jobs that crash their workers, among healthy ones. The test plays the workers, so no lease has to expire. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import * as fc from "fast-check";

import type { Operations } from "../../src/app/operations.ts";
import { LOST_ATTEMPTS_MAX } from "../../src/base/limits.ts";
import { LOCAL_ADMINISTRATOR } from "../../src/base/scope.ts";
import type { JobDelivery } from "../../src/engine/workers/dispatch/worker-session.ts";
import type { TaskDefinition } from "../../src/engine/queues/domain/task-view.ts";
import { anEngine, aPlayedWorker, refOf, type PlayedWorker } from "../an-engine.ts";
import type { StartedEngine } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { SEED } from "../seed.ts";
import { suiteCleanup } from "../suite.ts";

const TASKS: readonly TaskDefinition[] = [
  { name: "plain", maxAttempts: 1 },
  { name: "large", maxAttempts: 1, slots: 2 },
  { name: "limited", maxAttempts: 1, limits: [{ name: "three", count: 3 }] },
];

/** Jobs that are leased together arrive within a turn. */
const TURN_MS = 10;

/** A job ends, or crashes its worker, when it has run for so many turns. */
interface Plan {
  readonly task: string;
  readonly turns: number;
  readonly crashes: boolean;
}

describe("jobs that were lost together", () => {
  const cleanup = suiteCleanup();
  let engines: readonly [StartedEngine, StartedEngine];
  let operations: Operations;
  let namespace = "";
  let number = 0;
  before(async () => {
    const db = await aDatabase(cleanup);
    engines = [await anEngine(db, cleanup), await anEngine(db, cleanup, { name: "second" })];
  });

  async function aNamespace(): Promise<void> {
    number += 1;
    namespace = `n${number}`;
    for (const task of TASKS) {
      operations = await engines[0].entrance.enterAs(LOCAL_ADMINISTRATOR, namespace);
      await operations.taskPut(task);
    }
  }
  const connect = (slots: number, server = 0): Promise<PlayedWorker> =>
    aPlayedWorker(engines[server === 0 ? 0 : 1], { namespace, tasks: TASKS, slots });
  async function submit(count: number): Promise<readonly string[]> {
    const specs = Array.from({ length: count }, () => ({ task: "plain", input: "1" }));
    return (await operations.submit(specs)).map(({ jobId }) => jobId ?? "");
  }
  const take = (worker: PlayedWorker, count: number): Promise<JobDelivery[]> =>
    Promise.all(Array.from({ length: count }, () => worker.job()));
  async function lose(
    worker: PlayedWorker,
    jobs: readonly JobDelivery[],
    code = "worker_lost",
  ): Promise<void> {
    const error = { code, message: "" };
    await worker.connection.outcomes(jobs.map((job) => ({ ...refOf(job), kind: "lost", error })));
  }
  const holdsOf = async (id: string): Promise<string> =>
    (await operations.jobExplain(id)).holds
      .map(({ kind, message }) => `${kind}: ${message}`)
      .join();

  it("end so that only those die that crash their workers", async () => {
    const plan = (crashes: boolean): fc.Arbitrary<Plan> =>
      fc.record({
        task: fc.constantFrom("plain", "plain", "large", "limited"),
        turns: fc.integer({ min: 1, max: 4 }),
        crashes: fc.constant(crashes),
      });
    const cases = fc.record({
      workers: fc.array(fc.tuple(fc.constantFrom(2, 10, 100), fc.nat(1)), {
        minLength: 1,
        maxLength: 3,
      }),
      culprits: fc.array(plan(true), { minLength: 1, maxLength: 3 }),
      healthy: fc.array(plan(false), { minLength: 4, maxLength: 40, size: "max" }),
    });

    await fc.assert(
      fc.property(cases, async ({ workers, culprits, healthy }) => {
        await aNamespace();
        const plans = [...culprits, ...healthy];
        const specs = plans.map(({ task }, index) => ({ task, input: String(index) }));
        const submitted = await operations.submit(specs);
        const fleet = await Promise.all(workers.map(([slots, server]) => connect(slots, server)));
        const running = fleet.map(() => new Map<JobDelivery, number>());
        let liveCount = plans.length;
        const planOf = (job: JobDelivery): Plan => plans[Number(job.input)] ?? assert.fail();

        while (liveCount > 0) {
          await sleep(TURN_MS);
          for (const [index, worker] of fleet.entries()) {
            const jobs = running[index] ?? assert.fail();
            for (const job of await take(worker, worker.waiting.length)) jobs.set(job, 0);
            for (const [job, turns] of jobs) jobs.set(job, turns + 1);
            const due = [...jobs.keys()].filter((job) => jobs.get(job) === planOf(job).turns);
            const hasCrashed = due.some((job) => planOf(job).crashes);
            const over = hasCrashed ? [...jobs.keys()] : due;
            for (const job of over) jobs.delete(job);
            if (hasCrashed) await lose(worker, over);
            else await Promise.all(over.map((job) => worker.succeed(job)));
            liveCount -= over.filter(
              (job) => !hasCrashed || job.lostCount + 1 === LOST_ATTEMPTS_MAX,
            ).length;
          }
        }

        const jobs = await Promise.all(
          submitted.map(({ jobId }) => operations.jobGet(jobId ?? "")),
        );
        assert.deepEqual(
          jobs.map(({ state }) => state),
          plans.map(({ crashes }) => (crashes ? "dead" : "succeeded")),
        );
        const attempts = jobs.slice(culprits.length).map((job) => job.attempt);
        assert.ok(Math.max(...attempts) <= 5, `healthy jobs needed ${attempts.join()} attempts`);
      }),
      { seed: SEED, numRuns: 5, endOnFailure: true },
    );
  });

  it("all start again together after one loss, and a quarter of them after two", async () => {
    await aNamespace();
    const worker = await connect(1_000);
    const ids = await submit(1_000);

    await lose(worker, await take(worker, 1_000));
    await lose(worker, await take(worker, 1_000));
    const quarter = await take(worker, 250);
    const [fresh] = await submit(1);

    assert.equal((await worker.job()).id, fresh);
    assert.deepEqual(worker.waiting, []);
    const waiting = ids.find((id) => !quarter.some((job) => job.id === id)) ?? "";
    assert.match(await holdsOf(waiting), /^crash_suspected: .*2 times/);
  });

  for (const code of ["worker_stopped", "lease_lost"])
    it(`stay together when their worker lives to report ${code}`, async () => {
      await aNamespace();
      const worker = await connect(4);
      await submit(4);

      for (let loss = 0; loss < 5; loss += 1) await lose(worker, await take(worker, 4), code);

      assert.equal((await take(worker, 4)).length, 4);
    });

  it("keep new jobs off their worker, and leave the other workers to them", async () => {
    await aNamespace();
    const first = await connect(8);
    await submit(2);
    for (let loss = 0; loss < 3; loss += 1) await lose(first, await take(first, 2));
    const suspect = await first.job();
    const [fresh = ""] = await submit(1);

    assert.match(await holdsOf(fresh), /^slots_busy: .*reserved for jobs that were lost/);
    const second = await connect(8);

    assert.equal((await second.job()).id, fresh);
    await first.succeed(suspect);
    assert.equal((await first.job()).lostCount, 3);
    assert.deepEqual([first.waiting, second.waiting], [[], []]);
  });

  it("run like others again after an attempt that crashed nothing", async () => {
    await aNamespace();
    const worker = await connect(8);
    await submit(2);
    for (let loss = 0; loss < 3; loss += 1) await lose(worker, await take(worker, 2));

    const job = await worker.job();
    await worker.connection.outcomes([{ ...refOf(job), kind: "snoozed", delayMs: 1 }]);
    const other = await worker.job();
    await worker.succeed(other);
    await worker.job();
    const [fresh] = await submit(1);

    assert.equal((await worker.job()).id, fresh);
  });

  it("end when one has blocked the event loop and is lost again", async () => {
    await aNamespace();
    const worker = await connect(1);
    const [id = ""] = await submit(1);

    await lose(worker, [await worker.job()], "event_loop_blocked");
    await lose(worker, [await worker.job()], "event_loop_blocked");

    const { state, error } = await operations.jobGet(id);
    assert.deepEqual([state, error?.code], ["dead", "event_loop_blocked"]);
  });
});
