/** What events start gets the options, limits and order that a call gets. The pairs are in test/combinations. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { createClient, durable, task } from "@baton/sdk";
import { createFetchClient } from "@baton/sdk/fetch";
import { testFunction } from "@baton/sdk/testing";

import { present } from "../engine/a-job.ts";
import { TestedBaton } from "../functions/a-baton.ts";
import { until } from "../until.ts";

describe("subscribers", () => {
  const baton = new TestedBaton();
  const emit = async (name: string, payload: unknown, id: string = crypto.randomUUID()) => {
    await baton.client.emit(name, payload, { id });
    return present((await baton.client.appEvents.get(name, id)).deliveries[0]);
  };

  it("are ordered and cancelled by the tags of an encrypted event", async (t) => {
    const codec = `k:${Buffer.alloc(32).toString("base64")}`;
    const client = createClient({ address: baton.server.address, codec });
    t.after(() => client.close());
    const booked: number[] = [];
    const book = task({
      name: "sealed",
      on: "sealed",
      retry: { baseMs: 100 },
      limits: [{ key: "${tags.account}", ordered: true }],
      run(n: number, { job }) {
        assert.ok(n > 1 || job.attempt > 1);
        booked.push(n);
      },
    });
    const waits = durable({
      name: "sealed",
      on: { event: "sealed", input: { id: "${tags.account}", n: "${payload}" } },
      cancelOn: { event: "sealed", key: "${tags.account}", runKey: "${input.id}" },
      run: (_: unknown, ctx) => ctx.waitFor("never"),
    });
    await baton.worker({ codec, tasks: [book], workflows: [waits] });
    const tags = ["account:A"];

    await client.emit("sealed", 1, { id: "1", tags });
    await createFetchClient({ url: `http://127.0.0.1:${baton.server.httpPort}`, codec }).emit(
      "sealed",
      2,
      { tags },
    );

    await until(() => booked.length === 2);
    const { deliveries } = await client.appEvents.get("sealed", "1");
    const run = await client.runs.wait(present(deliveries.find(({ runId }) => runId)?.runId));
    assert.deepEqual([booked, run.state, run.tags], [[1, 2], "cancelled", tags]);
    assert.ok((await client.emit("sealed", 1, { id: "1", tags })).isDuplicate);
    await assert.rejects(client.emit("sealed", 1, { id: "1" }), /other tags/);
  });

  it("debounce and deduplicate runs by fields of the payload", async () => {
    const on = [
      {
        event: "edited",
        debounce: { key: "${payload.id}", delay: "1h" },
        tags: ["id:${payload.id}"],
      },
      { event: "booked", uniqueKey: "${payload.id}", runAt: "${payload.at}" },
    ] as const;
    await baton.worker({ workflows: [durable({ name: "later", on, run: async () => 1 })] });

    const edits = await Promise.all([1, 1, 2].map((id) => emit("edited", { id })));
    await emit("edited", { id: 1, last: true });
    const booking = { id: 1, at: "2100-01-01T00:00:00Z" };
    const [first, second] = [await emit("booked", booking), await emit("booked", booking)];

    const { input, tags } = await baton.client.runs.get(present(edits[0]?.runId));
    assert.equal(new Set(edits.map(({ runId }) => runId)).size, 2);
    assert.deepEqual([input, tags], [{ id: 1, last: true }, ["id:1"]]);
    assert.deepEqual(
      [first.state, second.state, second.runId],
      ["delivered", "skipped", first.runId],
    );
    assert.match(
      (await emit("booked", { id: 2, at: "soon" })).error ?? "",
      /runAt must be an instant/,
    );
  });

  it("are not taken for duplicates of each other", async () => {
    const on = { event: "twins", uniqueKey: "${payload}", uniqueScope: "namespace" } as const;
    await baton.worker({
      tasks: ["charge", "mail"].map((name) => task({ name, on, run: () => 1 })),
    });

    assert.equal((await emit("twins", 1)).errorCode, "unique_conflict");
  });

  it("replace no later job when an earlier event is retried", async () => {
    const { appEvents } = baton.client;
    const on = { event: "pushed", delay: "1h", applyWhenFull: true } as const;
    const limits = [{ count: 1, whenFull: "replace" }] as const;
    await baton.worker({
      tasks: [
        task({ name: "build", on: { ...on, input: "${payload.commit}" }, limits, run: () => 1 }),
      ],
    });
    await emit("pushed", {}, "old");
    const { jobId } = await emit("pushed", { commit: 2 });
    await appEvents.subscribe({ ...on, task: "build" });

    assert.equal((await appEvents.retry("pushed", "old")).quarantinedCount, 0);
    assert.equal((await baton.client.getJob(present(jobId))).state, "scheduled");
  });

  it("are refused with options that can never work", async () => {
    const bad: [object, RegExp][] = [
      [{ priority: 1_000 }, /priority/],
      [{ priority: "high" }, /priority/],
      [{ correlationId: "x" }, /correlationId/],
      [{ debounce: { delay: "1s" } }, /debounce.key is required/],
      [{ debounce: { key: "k", delay: "1s" }, delay: "1s" }, /mutually exclusive/],
      [{ uniqueKey: "${input.id}" }, /can name payload/],
      [{ queue: "${payload.queue}" }, /queue/],
    ];
    for (const [options, problem] of bad)
      await assert.rejects(
        baton.client.appEvents.subscribe({ event: "e", task: "t", ...options }),
        problem,
      );
  });

  it("get each of many concurrent events once, whichever of them are refused", async () => {
    await baton.client.workflows.put({
      name: "one",
      limit: { key: "${input.id}", count: 1, whenFull: "refuse" },
      steps: { a: { wait: { signal: "never" } } },
    });
    await baton.client.appEvents.subscribe({ event: "many", workflow: "one" });
    await emit("many", { id: 0 }, "taken");
    const events = [
      ["a", 1],
      ["taken", 9],
      ["b", 0],
      ["a", 1],
      ["c", 2],
    ] as const;

    const answers = await Promise.allSettled(
      events.map(([id, key]) => baton.client.emit("many", { id: key }, { id })),
    );

    const [first, taken, refused, repeated, last] = answers.map((one) =>
      one.status === "rejected"
        ? one.reason.code
        : [one.value.isDuplicate, one.value.quarantinedCount],
    );
    // The two equal calls are concurrent, so either can be the duplicate.
    const twins = first[0] === true ? [repeated, first] : [first, repeated];
    assert.deepEqual(
      [...twins, taken, refused, last],
      [[false, 0], [true, 0], "idempotency_conflict", [false, 1], [false, 0]],
    );
    assert.equal(
      (await baton.pool.query("select from baton.run where workflow = 'one'")).rowCount,
      3,
    );
  });

  for (const [repair, expected] of [
    ["retry", [1, 500, -200]],
    ["dismiss", [1, -200]],
  ] as const)
    it(`keep the turn of a quarantined event until its ${repair}`, async () => {
      const { appEvents } = baton.client;
      const booked: number[] = [];
      const input = { account: "${payload.account}", cents: "${payload.cents}" };
      const book = task({
        name: repair,
        on: { event: repair, input: { ...input, memo: "${payload.memo}" } },
        limits: [{ key: "${input.account}", ordered: true }],
        run: ({ cents }: { cents: number }) => booked.push(cents),
      });
      await baton.worker({ tasks: [book] });
      const deposit = await emit(repair, { account: "A", cents: 500 }, "deposit");
      const withdrawal = await emit(repair, { account: "A", cents: -200, memo: "" });
      assert.equal((await appEvents.retry(repair, "deposit")).quarantinedCount, 1);
      await emit(repair, { account: "B", cents: 1, memo: "" });
      await until(() => booked.includes(1));

      await appEvents.subscribe({ event: repair, task: repair, input });
      await appEvents[repair](repair, "deposit");

      await baton.client.job(present(withdrawal.jobId)).result();
      assert.deepEqual([deposit.jobId, booked], [undefined, expected]);
    });

  it("read no signal of an earlier key in testFunction either", async () => {
    const loop = durable({
      name: "loop",
      signalOn: { event: "paid", key: "${payload.id}", runKey: "${input.id}", signal: "paid" },
      run: async ({ id }: { id: number }, ctx): Promise<unknown> =>
        id === 1
          ? ctx.continueAsNew(await ctx.waitFor<{ id: number }>("next"))
          : ctx.waitFor("paid"),
    });
    const run = await testFunction(loop, { id: 1 });

    await run.emit("paid", { id: 1 });
    await run.signal("next", { id: 2 });

    assert.deepEqual([await run.emit("paid", { id: 2 }), run.state], [true, "succeeded"]);
  });

  for (const way of ["debounce", "continueAsNew", "restart"])
    it(`read no signal of the key that they had before a ${way}`, async () => {
      const { runs } = baton.client;
      const fulfil = durable({
        name: way,
        signalOn: { event: way, key: "${payload.id}", runKey: "${input.id}", signal: "paid" },
        run: async ({ id }: { id: number }, ctx): Promise<unknown> => {
          if (id === 1) return ctx.continueAsNew({ id: 2 });
          await ctx.publish("id", id);
          return ctx.waitFor("paid");
        },
      });
      const debounced = (delayMs: number) =>
        way === "debounce" ? { debounce: { key: "cart", delayMs } } : {};
      const run = await runs.start(fulfil, { id: 1 }, debounced(3_600_000));
      await emit(way, { id: 1 });
      if (way === "debounce") await runs.start(fulfil, { id: 2 }, debounced(1));
      if (way === "restart")
        await runs.restart(run.id, { id: 2 }, { decisions: [{ step: "*", answer: "again" }] });
      await baton.worker({ workflows: [fulfil] });
      await until(async () => (await runs.state(run.id, "id")) === 2);

      await emit(way, { id: 2 });

      assert.deepEqual(await run.result(), { id: 2 });
      assert.match((await runs.get(run.id)).warnings.join(), /Unread messages/);
    });
});
