/** Whether the `whenFull` of a limit applies to the jobs of events. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { task, type WhenFull } from "@baton/sdk";

import { present } from "../engine/a-job.ts";
import { TestedBaton } from "../functions/a-baton.ts";

describe("the jobs of events at a full limit", () => {
  const baton = new TestedBaton();
  const BOTH_WAIT = ["scheduled", "scheduled"];

  /** Starts a worker whose task has the name of its event. @returns the worker's warnings */
  async function subscribe(name: string, whenFull: WhenFull, applyWhenFull?: boolean) {
    const warnings: string[] = [];
    const ignore = () => undefined;
    const on = { event: name, delay: "1h", applyWhenFull } as const;
    await baton.worker({
      tasks: [task({ name, on, limits: [{ count: 1, whenFull }], run: () => 1 })],
      logger: { debug: ignore, info: ignore, error: ignore, warn: (text) => warnings.push(text) },
    });
    return warnings.join();
  }

  async function statesOfTwoEvents(name: string): Promise<string[]> {
    const { client } = baton;
    const events = [await client.emit(name), await client.emit(name)];
    return Array.fromAsync(events, async ({ id }) => {
      const { jobId, state } = present((await client.appEvents.get(name, id)).deliveries[0]);
      return jobId === undefined ? state : (await client.getJob(jobId)).state;
    });
  }

  for (const [whenFull, applied] of [
    ["drop", ["scheduled", "cancelled"]],
    ["replace", ["cancelled", "scheduled"]],
    ["refuse", ["scheduled", "quarantined"]],
  ] as const) {
    it(`wait in spite of ${whenFull}, and their worker says so at its start`, async () => {
      const warnings = await subscribe(whenFull, whenFull);

      assert.deepEqual(await statesOfTwoEvents(whenFull), BOTH_WAIT);
      assert.match(warnings, /the event's jobs wait/);
    });

    it(`follow ${whenFull} with applyWhenFull`, async () => {
      const name = `applied-${whenFull}`;

      assert.equal(await subscribe(name, whenFull, true), "");
      assert.deepEqual(await statesOfTwoEvents(name), applied);
    });
  }

  it("still fill the limit for direct calls", async () => {
    assert.equal(await subscribe("button", "refuse", false), "");

    assert.deepEqual(await statesOfTwoEvents("button"), BOTH_WAIT);
    await assert.rejects(baton.client.enqueue("button", null), /take 2 of 1/);
  });

  it("follow the rule of their own subscription when one event starts several", async () => {
    const { client } = baton;
    await client.limits.set({ name: "shared", queue: "shared", count: 1, whenFull: "refuse" });
    const on = { event: "both", queue: "shared", delay: "1h" } as const;
    await baton.worker({
      tasks: Object.entries({ a: false, b: true, c: false }).map(([name, applyWhenFull]) =>
        task({ name, on: { ...on, applyWhenFull }, run: () => 1 }),
      ),
    });

    const { deliveries } = await client.appEvents.get("both", (await client.emit("both")).id);

    assert.deepEqual(Object.fromEntries(deliveries.map((one) => [one.task, one.state])), {
      a: "delivered",
      b: "quarantined",
      c: "delivered",
    });
  });
});
