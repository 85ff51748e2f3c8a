import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { durable } from "@baton/sdk";

import { LargeHistories } from "../../src/workflows/runs/dispatch/large-histories.ts";
import { TestedBaton } from "../functions/a-baton.ts";

describe("a run with a large history", () => {
  const baton = new TestedBaton();

  it("shows all its steps, or the range that is asked for", async () => {
    const long = durable({
      name: "long",
      run: (_input, ctx) =>
        Promise.all(Array.from({ length: 2_100 }, (_, n) => ctx.step(`s${n}`, () => n))),
    });
    await baton.worker({ workflows: [long] });
    const { runs } = baton.client;
    const { id } = await runs.start(long, null);

    const { steps } = await runs.wait(id);
    const page = await runs.get(id, { stepOffset: 5, stepLimit: 2 });
    const [last] = await Array.fromAsync(runs.watch(id, { stepOffset: -1 }));
    const rest = await fetch(
      `http://127.0.0.1:${baton.server.httpPort}/api/v1/runs/${id}?stepLimit=0`,
    );

    assert.deepEqual([steps.length, page.stepCount], [2_101, 2_101]);
    assert.deepEqual([page.steps, last?.steps], [steps.slice(5, 7), steps.slice(-1)]);
    assert.partialDeepStrictEqual(await rest.json(), { stepCount: 2_101 });
    await assert.rejects(runs.get(id, { stepLimit: -1 }), { code: "invalid_argument" });
  });

  it("is read by one caller at a time, also after a failure, and refused to the 101st", async () => {
    const histories = new LargeHistories();
    const first = Promise.withResolvers<void>();
    let readCount = 0;
    const read = () => histories.inTurn(async () => (readCount += 1));
    const failing = histories.inTurn(() => first.promise);
    const waiting = Array.from({ length: 99 }, read);

    await assert.rejects(read(), { code: "unavailable" });
    assert.equal(readCount, 0);
    first.reject(new Error("lost"));

    await Promise.all([assert.rejects(failing), ...waiting]);
    assert.equal(await read(), 100);
  });
});
