/** The SDK takes the values of `Temporal` wherever it takes a time or a duration. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { createClient, durable, RetryAfter, task, workflow, type Client } from "@baton/sdk";
import { testFunction } from "@baton/sdk/testing";

import { aServer } from "./cli.ts";
import { suiteCleanup } from "./suite.ts";

const AT = new Date(Math.ceil(Date.now() / 1_000) * 1_000 + 7 * 86_400_000);
const INSTANT = Temporal.Instant.fromEpochMilliseconds(AT.getTime());
const ZONED = INSTANT.toZonedDateTimeISO("Asia/Kathmandu");
const MINUTES_90 = Temporal.Duration.from({ hours: 1, minutes: 30 });
const MINUTES_90_MS = 5_400_000;

describe("the values of Temporal", () => {
  const cleanup = suiteCleanup();
  let client: Client;
  before(async () => {
    client = createClient({ address: (await aServer(cleanup)).address });
    cleanup.after(() => client.close());
    await client.tasks.put({ name: "t" });
  });

  it("set the start and the time limits of a job", async () => {
    for (const runAt of [INSTANT, ZONED, ZONED.withCalendar("hebrew"), ZONED.toString()]) {
      const { id } = await client.enqueue("t", null, {
        runAt,
        attemptTimeout: MINUTES_90,
      });

      const job = await client.getJob(id);

      assert.deepEqual([job.runAt, job.attemptTimeoutMs], [AT, MINUTES_90_MS]);
    }
  });

  it("bound a filter, as an instant or as an age", async () => {
    await client.enqueue("t", null, { tags: ["bounded"] });
    const count = async (createdAfter: Temporal.Instant | Temporal.Duration): Promise<number> =>
      (await client.countJobs({ tag: "bounded", createdAfter })).counts.queued;

    assert.deepEqual([await count(MINUTES_90), await count(INSTANT)], [1, 0]);
  });

  it("make the rule of a schedule, and end its pause", async () => {
    const local = { timeZone: "Asia/Kathmandu", at: [ZONED.toPlainDateTime()] };
    await client.schedules.put({ name: "s", task: "t", every: MINUTES_90, startAt: ZONED });

    const { pause, rule } = await client.schedules.pause("s", { until: INSTANT });
    const { ticks } = await client.schedules.preview(local, { from: Temporal.Now.instant() });

    assert.deepEqual([pause?.until, rule.every], [AT, { intervalMs: MINUTES_90_MS }]);
    assert.deepEqual(
      ticks.map(({ nominalAt }) => nominalAt),
      [AT],
    );
  });

  it("end the pause of a queue, also as text", async () => {
    for (const [index, until] of [ZONED, ZONED.toString(), AT.toISOString()].entries()) {
      const pause = await client.holds.pause("queue", `q${index}`, { until });

      assert.deepEqual(pause.until, AT);
    }
    await assert.rejects(client.holds.pause("queue", "q", { until: "2099-01-01T10:00" }), {
      code: "invalid_argument",
      message: /offset/,
    });
  });

  it("set the waits of a graph", async () => {
    const graph = workflow({
      name: "graph",
      steps: (flow) => void flow.wait("pause", { for: MINUTES_90 }),
    });
    await client.workflows.put(graph);

    const { definition } = await client.workflows.get("graph");

    assert.match(JSON.stringify(definition), /"forMs":5400000/);
  });

  it("set the sleeps of a function, and the clock of its test", async () => {
    const sleeper = durable({
      name: "sleeper",
      async run(_input: null, ctx) {
        await ctx.sleep("until", ZONED);
        await ctx.sleep("for", MINUTES_90);
        return (await ctx.now()).getTime();
      },
    });
    const run = await testFunction(sleeper, null, { now: INSTANT.subtract(MINUTES_90) });

    await run.skipTime(MINUTES_90.add(MINUTES_90));

    assert.equal(await run.result(), AT.getTime() + MINUTES_90_MS);
  });

  it("delay a retry", async () => {
    const retrying = task({
      name: "r",
      retry: { base: MINUTES_90, max: MINUTES_90 },
      run: () => null,
    });

    const { retry } = await client.tasks.put(retrying);

    assert.equal(retry?.baseMs, MINUTES_90_MS);
    assert.equal(new RetryAfter(MINUTES_90).delayMs, MINUTES_90_MS);
  });

  it("are refused with the reason if they name no instant or no length of time", async () => {
    const refusals: readonly (readonly [object, RegExp])[] = [
      [
        { delay: Temporal.Duration.from({ months: 1 }) },
        /got Temporal.Duration P1M; months and years differ in length/,
      ],
      [{ delay: MINUTES_90.negated() }, /which is negative/],
      [{ delay: INSTANT }, /option delay must be a duration/],
      [{ runAt: ZONED.toPlainDateTime() }, /which has no offset/],
      [{ runAt: MINUTES_90 }, /option runAt must be/],
    ];

    for (const [options, message] of refusals)
      await assert.rejects(client.enqueue("t", null, options), {
        code: "invalid_argument",
        message,
      });
  });
});
