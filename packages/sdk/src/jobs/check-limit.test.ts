import assert from "node:assert/strict";
import { it } from "node:test";

import { z } from "zod";

import { testContext } from "../testing.ts";
import { task } from "./task.ts";

it("warns when a validator changes the key of an ordered limit", async (t) => {
  const { mock } = t.mock.method(process, "emitWarning", () => undefined);
  const book = task({
    name: "book",
    input: z.object({ account: z.string().toLowerCase() }),
    limits: [{ key: "${input.account}", ordered: true }],
    run: ({ account }) => account,
  });

  await book.run({ account: "a" }, testContext());
  assert.equal(mock.callCount(), 0);
  assert.equal(await book.run({ account: "A" }, testContext()), "a");
  assert.match(String(mock.calls[0]?.arguments[0]), /input.account, which its validator changes/);
});
