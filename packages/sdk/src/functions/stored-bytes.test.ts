import assert from "node:assert/strict";
import { it } from "node:test";

import { durable } from "../workflows/durable.ts";
import { testFunction } from "./testing/test-function.ts";

const file = Buffer.from("a");

it("a new run refuses a Buffer by its name, in a step's result and in a call", async () => {
  const upload = durable({
    name: "upload",
    async run(_input: unknown, ctx) {
      await assert.rejects(
        ctx.step("read", () => ({ file })),
        /result.file must be JSON, got a Buffer/,
      );
      await ctx.call("store", "store", { file });
    },
  });

  const run = await testFunction(upload, null);

  await assert.rejects(run.result(), /input.file must be JSON, got a Buffer/);
});
