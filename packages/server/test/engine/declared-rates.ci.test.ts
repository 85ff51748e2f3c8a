import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { task, type TaskLimit } from "@baton/sdk";

import { TestedBaton } from "../functions/a-baton.ts";

describe("a rate that untyped code declares", () => {
  const baton = new TestedBaton();

  it("is refused at the worker's start if it lacks perMs", async () => {
    const limits: TaskLimit[] = JSON.parse('[{ "rate": { "count": 10 } }]');

    const started = baton.worker({ tasks: [task({ name: "sync", limits, run: () => null })] });

    await assert.rejects(started, /rate.perMs must be a whole number/);
  });
});
