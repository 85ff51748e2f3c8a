/** Work that waits as intended must raise no alert, however long it waits. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { durable, RetryAfter, Snooze, task } from "@baton/sdk";

import { TestedBaton } from "../functions/a-baton.ts";
import { until } from "../until.ts";
import { aPlace, type Place } from "./a-place.ts";
import { aTask } from "./trouble.ts";

const WEEK_MS = 7 * 86_400_000;

/** Makes all work of the namespace two days older, and leaves its due times. */
async function age({ query }: Place): Promise<void> {
  await query(`
    update baton.job set created_at = created_at - interval '2 days', returned_at = returned_at - interval '2 days'
     where lane_id in (select id from baton.lane where namespace_id = OWN)`);
  await query(
    "update baton.run set created_at = created_at - interval '2 days' where namespace_id = OWN",
  );
}

const alarms = async ({ client }: Place) =>
  (await client.risks())
    .filter(({ severity }) => severity !== "notice")
    .map(({ kind, subjects }) => [kind, subjects]);

describe("the list of risks", () => {
  const baton = new TestedBaton();

  it("has nothing for jobs that wait as intended", async (t) => {
    const place = await aPlace(baton, t);
    const { client } = place;
    const end = Promise.withResolvers<null>();
    t.after(() => end.resolve(null));
    const waits = (_input: unknown) => end.promise;
    await place.deploy({
      tasks: [
        task({ name: "snoozes", run: (_input: unknown) => Promise.reject(new Snooze(WEEK_MS)) }),
        task({ name: "counted", limits: [{ count: 1 }], run: waits }),
        task({ name: "in-order", limits: [{ key: "${input}", ordered: true }], run: waits }),
        aTask("rated", { limits: [{ rate: { count: 1, perMs: 86_400_000 } }] }),
        aTask("paused"),
      ],
    });
    await client.holds.pause("task", "paused");
    await client.enqueue("in-order", "behind a delay", { delayMs: WEEK_MS });
    await client.enqueue("in-order", "behind a delay");
    for (const name of ["snoozes", "counted", "in-order", "rated", "paused"])
      for (const _ of [1, 2]) await client.enqueue(name, "key");
    await until(async () => {
      const { rows } = await place.query(`
        select state::text, count(*)::integer from baton.job where lane_id in (select id from baton.lane where namespace_id = OWN) group by 1 order by 1`);
      return (
        rows.map(({ state, count }) => `${count} ${state}`).join() ===
        "2 queued,2 running,3 scheduled,4 waiting"
      );
    });

    await age(place);

    assert.deepEqual(await alarms(place), []);
  });

  it("has nothing for runs that wait as intended", async (t) => {
    const place = await aPlace(baton, t);
    const { runs, workflows, holds } = place.client;
    const waits = { wait: { signal: "go" } };
    const graphs = {
      sleeps: { a: { wait: { forMs: WEEK_MS } } },
      listens: { a: waits },
      asks: { a: { approval: {} } },
      calls: { a: { workflow: "listens" } },
      forks: { a: { each: [1, 2], steps: { b: waits } } },
      loops: { a: { loop: { items: [1] }, steps: { b: waits } } },
      "is-paused": { a: { pass: 1 } },
    };
    for (const [name, steps] of Object.entries(graphs)) await workflows.put({ name, steps });
    const functions = [
      durable({ name: "f-sleeps", run: (_input: null, ctx) => ctx.sleep("a", WEEK_MS) }),
      durable({
        name: "f-listens",
        limit: { count: 1 },
        run: (_input: null, ctx) => ctx.waitFor("go"),
      }),
      durable({
        name: "f-receives",
        timeoutMs: WEEK_MS,
        run: (_input: null, ctx) => ctx.receive("go").then(() => null),
      }),
      durable({ name: "f-asks", run: (_input: null, ctx) => ctx.approval("a") }),
      durable({
        name: "f-calls",
        run: (_input: null, ctx) => ctx.call("a", { workflow: "listens" }, null),
      }),
    ];
    await place.deploy({ workflows: functions });
    await holds.pause("workflow", "is-paused");
    for (const name of [...Object.keys(graphs), ...functions.map((one) => one.name)])
      for (const _ of [1, 2]) await runs.start(name, null);
    await runs.start("listens", null, { delayMs: WEEK_MS });
    await runs.pause((await runs.start("forks", null)).id);
    const busy =
      "select from baton.job where lane_id in (select id from baton.lane where namespace_id = OWN)";
    await until(async () => (await place.query(busy)).rowCount === 0);

    await age(place);

    assert.deepEqual(await alarms(place), []);
  });

  it("has nothing for a busy task with some failed attempts", async (t) => {
    const place = await aPlace(baton, t);
    const flaky = task({
      name: "flaky",
      maxAttempts: 10,
      run: (input: number, { job }) =>
        input % 5 === 0 ? Promise.reject(new RetryAfter(job.attempt < 4 ? 1 : 600_000)) : null,
    });
    await place.deploy({ tasks: [flaky] });
    await place.client.enqueueMany(
      flaky,
      Array.from({ length: 50 }, (_, index) => index),
    );
    const count = async (text: string) => (await place.query(text)).rowCount;
    const ofTask = "lane_id in (select id from baton.lane where namespace_id = OWN)";
    await until(
      async () =>
        (await count(`select from baton.job where ${ofTask} and failure_count = 4`)) === 10,
    );
    await until(
      async () =>
        (await count(
          "select from baton.task_minute where namespace_id = OWN and succeeded_count > 0",
        )) !== 0,
    );

    await place.query(
      `update baton.job set returned_at = returned_at - interval '10 minutes' where ${ofTask}`,
    );

    assert.deepEqual(await alarms(place), []);
  });

  it("lists jobs for workers that cron starts only when the next worker is long overdue", async (t) => {
    const place = await aPlace(baton, t);
    const worker = await place.deploy({ tasks: [aTask("nightly")] });
    await worker.drain();
    const leftAgo = (time: string) =>
      place.query(
        "update baton.worker set ends_at = now() - $1::interval, gone_at = now() - $1::interval where namespace_id = OWN",
        time,
      );
    await leftAgo("20 minutes");
    await place.client.enqueue("nightly", null);

    assert.deepEqual(await alarms(place), []);
    await leftAgo("2 hours");
    assert.equal((await alarms(place))[0]?.[0], "worker_missing");
  });
});
