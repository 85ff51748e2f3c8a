import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { durable } from "@baton/sdk";

import { until } from "../until.ts";
import { TestedBaton } from "./a-baton.ts";

describe("a function that awaits something that is no step for over a minute", () => {
  const baton = new TestedBaton();

  it("stays paused until its code gets past that await", { timeout: 400_000 }, async () => {
    const gate = Promise.withResolvers<void>();
    let enteredCount = 0;
    const stalls = durable({
      name: "stalls",
      async run(_input: null, ctx) {
        enteredCount += 1;
        await gate.promise;
        return ctx.step("after", () => "done");
      },
    });
    await baton.worker({ workflows: [stalls] });
    const { id } = await baton.client.runs.start(stalls, null);

    // The function is entered by the first job, by a probe, and then by whatever follows that probe.
    await until(() => enteredCount === 2);
    await until(() => enteredCount === 3);
    const { pause } = await baton.client.runs.get(id);
    gate.resolve();

    assert.notEqual(pause, undefined);
    await until(async () => (await baton.client.runs.get(id)).output === "done");
  });
});
