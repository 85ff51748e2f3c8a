/** Short-lived workers in sequence do all work that fits, each effect once, and leave the rest untouched. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { describe, it, type TestContext } from "node:test";
import { promisify } from "node:util";

import * as fc from "fast-check";

import { sql } from "../../packages/server/src/db/sql.ts";
import { SEED } from "../../packages/server/test/seed.ts";
import { testCleanup } from "../../packages/server/test/suite.ts";
import { until } from "../../packages/server/test/until.ts";
import { aSite } from "../../packages/server/test/values/a-site.ts";
import { lacksPython, pythonEnvironment } from "../python-environment.ts";

const COMMANDS = [
  {
    name: "TypeScript",
    skip: false,
    program: process.execPath,
    words:
      "--conditions=source ../../packages/server/src/cli/baton.ts worker --no-built-in --metrics-port off --tasks deadline-program.ts",
  },
  {
    name: "Python",
    skip: lacksPython(),
    program: lacksPython() === false ? pythonEnvironment() : "",
    words: "-m batonq worker deadline_tasks",
  },
];
const HOUR_MS = 3_600_000;
/** If a worker has a minute, such a step fits only in its first 8 seconds. */
const TIGHT_MS = 50_000;
const SHORT_MS = 20_000;
const TASKS = ["plain", "usual", "endless", "large", "limited", "ordered", "batched"];
const JOBS = (
  await fc.sample(
    fc.record({
      task: fc.constantFrom(...TASKS),
      key: fc.constantFrom("a", "b", "c"),
      ms: fc.integer({ min: 0, max: 30 }),
      timeoutMs: fc.constantFrom(undefined, undefined, SHORT_MS, HOUR_MS, 0),
    }),
    { seed: SEED, numRuns: 100 },
  )
).map((job, index) => ({ ...job, id: `${job.task}-${job.key}-${index}` }));
type Job = (typeof JOBS)[number];

function fits({ task, timeoutMs }: Job): boolean {
  if (timeoutMs === undefined) return task !== "usual" && task !== "endless";
  return timeoutMs > 0 && timeoutMs < HOUR_MS;
}

function canRun(job: Job, index: number): boolean {
  const before = JOBS.slice(0, index).filter(
    ({ task, key }) => task === job.task && key === job.key,
  );
  return fits(job) && (job.task !== "ordered" || before.every(fits));
}

async function aCron(t: TestContext, { program, words }: (typeof COMMANDS)[number]) {
  const site = await aSite(testCleanup(t));
  const { client, address } = await site.start();
  const effects: string[] = [];
  /** The process must end by itself, unlike in brefphp/laravel-bridge#46. */
  const work = async (flags = "--until 1m", stepTimeoutMs = HOUR_MS): Promise<void> => {
    const { stdout } = await promisify(execFile)(
      program,
      `${words} --slots 4 --idle 1s ${flags}`.split(" "),
      {
        cwd: import.meta.dirname,
        env: { BATON_ADDRESS: address, BATON_CODE_VERSION: String(stepTimeoutMs) },
        signal: t.signal,
      },
    );
    effects.push(...(stdout.match(/(?<=^effect ).*/gm) ?? []));
  };
  const workUntil = (isDone: () => boolean | Promise<boolean>, ...given: Parameters<typeof work>) =>
    until(() => work(...given).then(isDone));
  const neverFits = (kind: "job" | "run" | "queue", name: string) =>
    until(async () =>
      (await client.explain(kind, name)).holds.some(({ message }) =>
        message.includes("never fits"),
      ),
    );
  await work();
  return { db: site.db, client, effects, workUntil, neverFits };
}

const once = (all: readonly { readonly id: string }[]): string[] =>
  all.flatMap(({ id }) => [`start ${id}`, `end ${id}`]);

for (const command of COMMANDS)
  describe(`${command.name} workers with a deadline`, { skip: command.skip }, () => {
    it("run the jobs that fit within their limits, and leave the others as they are", async (t) => {
      const { db, client, effects, workUntil, neverFits } = await aCron(t, command);
      const ids = new Map<Job, string>();
      for (const job of JOBS)
        ids.set(
          job,
          (await client.enqueue(job.task, job, { attemptTimeoutMs: job.timeoutMs, maxAttempts: 1 }))
            .id,
        );
      // A worker must not be reserved for a suspect that it has no time for.
      await db.query(
        sql`update baton.job set crash_count = 3 where id = ${ids.get(JOBS.find((job) => !fits(job)) ?? assert.fail())}::uuid`,
      );
      // It keeps no worker, as rq/rq#1305 describes.
      await client.enqueue("plain", null, { delay: "1d" });
      const expected = once(JOBS.filter(canRun));

      await workUntil(() => effects.length >= expected.length, "--until 1m --prefetch 20");

      assert.deepEqual(effects.toSorted(), expected.toSorted());
      assert.deepEqual(await db.query(sql`select id from baton.job where attempt > 0`), []);
      for (const [job, id] of ids) if (!fits(job)) await neverFits("job", id);
      await neverFits("queue", "default");

      await workUntil(() => effects.length >= 2 * JOBS.length, "--name ordinary");

      assert.deepEqual(effects.toSorted(), once(JOBS).toSorted());
      assert.deepEqual(
        await db.query(
          sql`select id from baton.job_finished where attempt <> 1 or state <> 'succeeded'`,
        ),
        [],
      );
      const only = (part: string, lines = effects) => lines.filter((line) => line.includes(part));
      for (const key of ["ordered-a", "ordered-b", "ordered-c"])
        assert.deepEqual(only(key), only(key, once(JOBS)));
      assert.ok(
        only("limited").every((line, index) => line.startsWith(index % 2 ? "end" : "start")),
      );
    });

    // Steps outlast the idle time, which must not end their worker as in spryker-shop/b2c-demo-shop#538.
    it("hand functions over between steps, and let those that never fit be cancelled, signalled or fixed", async (t) => {
      const { db, client, effects, workUntil, neverFits } = await aCron(t, command);
      const step = fc.record({
        ms: fc.integer({ min: 0, max: 1_500 }),
        timeoutMs: fc.constantFrom(SHORT_MS, SHORT_MS, TIGHT_MS, 2 * TIGHT_MS),
      });
      const plans = (
        await fc.sample(
          fc.array(fc.array(step, { minLength: 1, maxLength: 3 }), { minLength: 2, maxLength: 4 }),
          { seed: SEED, numRuns: 5 },
        )
      )
        .concat([[[{ ms: 8_000, timeoutMs: SHORT_MS }], [{ ms: 0, timeoutMs: TIGHT_MS }]]])
        .reverse()
        .map((rounds, run) =>
          rounds.map((round, at) =>
            round.map((one, index) => ({ ...one, id: `s${run}-${at}-${index}` })),
          ),
        );
      const beside = { id: "beside", ms: 0, timeoutMs: SHORT_MS };
      const cancelled = await client.runs.start("steps", [
        [{ id: "endless", ms: 0, timeoutMs: 0 }],
      ]);
      const fixed = await client.runs.start("steps", [[{ id: "fixed", ms: 0 }, beside]]);
      const racer = await client.runs.start("racer", null);
      for (const plan of plans) await client.runs.start("steps", plan);
      const expected = once([beside, ...plans.flat(2)]);
      const has =
        ({ id }: typeof fixed, state: string) =>
        async () =>
          (await client.runs.get(id)).state === state;

      await workUntil(() => effects.includes("end s0-0-0"));
      assert.ok(!effects.includes("start s0-1-0"));
      await workUntil(() => effects.length >= expected.length, "--until 3m");

      assert.deepEqual(effects.toSorted(), expected.toSorted());
      await neverFits("run", cancelled.id);
      await neverFits("run", fixed.id);
      const tries = await db.query(
        sql`select id from baton.job_finished where run_id = ${cancelled.id}::uuid`,
      );
      assert.equal(tries.length, 1);

      await neverFits("run", racer.id);
      await client.runs.signal(racer.id, { name: "go" });
      await client.runs.cancel(cancelled.id);
      await workUntil(
        async () => (await has(cancelled, "cancelled")()) && has(racer, "succeeded")(),
      );
      await workUntil(has(fixed, "succeeded"), "--until 1m", SHORT_MS);

      assert.deepEqual(effects.slice(expected.length), once([{ id: "fixed" }]));
      assert.deepEqual(
        await db.query(
          sql`select id from baton.job_finished where attempt > 1 union all select id from baton.job`,
        ),
        [],
      );
    });

    it("undo the calls whose timeouts fit, and list the others as a risk", async (t) => {
      const { client, effects, workUntil } = await aCron(t, command);
      const { id } = await client.runs.start("saga", { id: "do", ms: 0 });

      await workUntil(async () =>
        JSON.stringify(await client.explain("run", id)).includes("never fits"),
      );

      assert.deepEqual(effects.slice(6), once([{ id: "call" }, { id: "task" }]));
      assert.match(JSON.stringify(await client.risks()), /hour.compensate.*never fits.*by a call/);
    });

    it("take a short job that waits for a permit behind long ones", async (t) => {
      const { db, client, effects, workUntil } = await aCron(t, command);
      await client.enqueue("limited", { id: "first", ms: 0 });
      for (let count = 0; count < 200; count += 1)
        await client.enqueue("limited", null, { attemptTimeoutMs: HOUR_MS });
      await client.enqueue("limited", { id: "last", ms: 0 });
      // As after the lease of a worker with more time, which has found the key full.
      await db.query(sql`
        update baton.job set state = 'waiting', is_in_line = false, waits_for = (select json_object_keys(permits))
         where options ? 'attemptTimeoutMs'`);

      await workUntil(() => effects.length >= 4);

      assert.deepEqual(effects, once([{ id: "first" }, { id: "last" }]));
    });
  });
