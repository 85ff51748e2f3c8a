/**
 * Generates work, damages its rows as a bug or a bad restore could, and lets an hour pass. The law: damaged work either finishes or is
 * listed, and undamaged work is not listed. The list has no rule for any of these causes.
 */
import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { task } from "@baton/sdk";
import * as fc from "fast-check";

import { TestedBaton } from "../functions/a-baton.ts";
import { SEED, sized } from "../seed.ts";
import { until } from "../until.ts";
import { aPlace, type Place } from "./a-place.ts";

const WEEK_MS = 7 * 86_400_000;

const keyOf = <Table extends object>(table: Table) =>
  fc.constantFrom(...(Object.keys(table) as (keyof Table & string)[]));

async function subjectsOf({ client }: Place) {
  const risks = await client.risks();
  return risks.filter(({ harm }) => harm === "stalled").flatMap(({ subjects }) => subjects);
}

const TASKS = {
  plain: {},
  counted: { limits: [{ count: 1 }] },
  rated: { limits: [{ rate: { count: 100, perMs: 1_000 } }] },
  ordered: { limits: [{ key: "${input}", ordered: true }] },
  labelled: { requires: { size: "large" } },
};
/** Each gets the id of a delayed job as $1, and leaves a job that should run now. */
const JOB_DAMAGES = {
  "waits for a key that does not exist":
    "update baton.job set state = 'waiting', run_at = null, waits_for = '999999:none' where id = $1",
  "waits for nothing": "update baton.job set state = 'waiting', run_at = null where id = $1",
  "is in a lane that is marked as paused": `
    with held as (update baton.lane set is_held = true where id = (select lane_id from baton.job where id = $1))
    update baton.job set state = 'queued', run_at = null, is_in_line = true where id = $1`,
  "runs without a lease": `
    update baton.job
       set state = 'running', run_at = null, attempt = 1, leased_at = created_at,
           worker_id = (select max(id) from baton.worker where namespace_id = OWN)
     where id = $1`,
  "is queued without a wake-up":
    "update baton.job set state = 'queued', run_at = null, is_in_line = true where id = $1",
};

const LEAVES = {
  sleep: { step: { wait: { forMs: WEEK_MS } }, table: "baton.timer" },
  job: { step: { task: "idle", delayMs: WEEK_MS }, table: "baton.job" },
};
type Steps = Record<string, object>;
type Define = (steps: Steps) => Promise<string>;
const WRAPPERS = {
  each: async (steps: Steps, id: string) => ({ [id]: { each: [1], steps } }),
  loop: async (steps: Steps, id: string) => ({ [id]: { loop: { items: [1] }, steps } }),
  beside: async (steps: Steps, id: string) => ({ [id]: { pass: 1 }, ...steps }),
  child: async (steps: Steps, id: string, define: Define) => ({
    [id]: { workflow: await define(steps) },
  }),
};

describe("the list of risks, for generated work with damaged rows", async () => {
  const baton = new TestedBaton();
  const numRuns = sized({ usual: 1, full: 10 });

  const jobPlans = fc.record({ task: keyOf(TASKS), priority: fc.integer({ min: -9, max: 9 }) });
  const damages = Object.entries(JOB_DAMAGES);
  const rounds = fc.array(jobPlans, { minLength: damages.length, maxLength: damages.length });
  for (const [round, plans] of (await fc.sample(rounds, { seed: SEED, numRuns })).entries())
    it(`has each job that does not finish (round ${round}: ${JSON.stringify(plans)})`, async (t) => {
      const place = await aPlace(baton, t);
      const tasks = plans.map((plan, index) =>
        task({
          name: damages[index]?.[0] ?? "",
          ...TASKS[plan.task],
          run: (_input: unknown) => null,
        }),
      );
      await place.deploy({ tasks, labels: { size: "large" } });
      for (const [index, [name, damage]] of damages.entries()) {
        const options = { delayMs: WEEK_MS, priority: plans[index]?.priority };
        const { id } = await place.client.enqueue(name, "key", options);
        await place.query(
          "update baton.job set created_at = created_at - interval '1 hour', due_at = null where id = $1",
          id,
        );
        await place.query(damage, id);
      }

      const unseen = async () => {
        const listed = JSON.stringify(await subjectsOf(place));
        const { rows } = await place.query(
          "select job.id, lane.task from baton.job join baton.lane on lane.id = lane_id where namespace_id = OWN",
        );
        return rows.filter((job) => !listed.includes(job.id) && !listed.includes(job.task));
      };

      // The assertion names the jobs, which the error of a wait does not.
      await until(async () => (await unseen()).length === 0).catch(() => undefined);
      assert.deepEqual(await unseen(), []);
    });

  const runPlans = fc.record({
    leaf: keyOf(LEAVES),
    wrappers: fc.array(keyOf(WRAPPERS), { maxLength: 3 }),
    isDamaged: fc.boolean(),
  });
  const runRounds = fc.array(runPlans, { minLength: 10, maxLength: 10 });
  for (const [round, plans] of (await fc.sample(runRounds, { seed: SEED, numRuns })).entries())
    it(`has exactly the runs that have lost what they wait for (round ${round})`, async (t) => {
      const place = await aPlace(baton, t);
      const { client, query } = place;
      let count = 0;
      const define: Define = async (steps) => {
        const name = `w${(count += 1)}`;
        await client.workflows.put({ name, steps });
        return name;
      };
      const family = `(with recursive run as (select $1::uuid as id union select child.id from baton.run as child join run on parent_id = run.id) select id from run)`;
      const families: string[][] = [];
      for (const { leaf, wrappers, isDamaged } of plans) {
        const { step, table } = LEAVES[leaf];
        let steps: Steps = { leaf: step };
        for (const [index, name] of wrappers.entries())
          steps = await WRAPPERS[name](steps, `s${index}`, define);
        const { id } = await client.runs.start(await define(steps), null);
        const awaited = `${table} where run_id in ${family} and ${leaf === "job" ? "run_at" : "due_at"} > now() + interval '1 day'`;
        await until(async () => (await query(`select from ${awaited}`, id)).rowCount === 1);
        if (isDamaged) await query(`delete from ${awaited}`, id);
        families.push(
          (await query(`select id from ${family} as run`, id)).rows.map((row) => row.id),
        );
      }
      await query(
        "update baton.run set created_at = created_at - interval '1 hour' where namespace_id = OWN",
      );

      const listedIds = (await subjectsOf(place)).map(({ runId }) => runId);

      assert.deepEqual(
        plans.map((plan, index) => ({
          ...plan,
          isDamaged: families[index]?.some((id) => listedIds.includes(id)),
        })),
        plans.map((plan) => ({ ...plan })),
      );
    });
});
