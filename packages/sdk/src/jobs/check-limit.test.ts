import assert from "node:assert/strict";
import { it } from "node:test";

import { z } from "zod";

import { testContext } from "../testing.ts";
import { task } from "./task.ts";

it("refuses an input whose validator changes the key of an ordered limit", async () => {
  const book = task({
    name: "book",
    input: z.object({ account: z.string().toLowerCase() }),
    limits: [{ key: "${input.account}", ordered: true }],
    run: ({ account }) => account,
  });

  assert.equal(await book.run({ account: "a" }, testContext()), "a");
  await assert.rejects(
    async () => book.run({ account: "A" }, testContext()),
    /input.account, which its validator changes/,
  );
});
