/** The laws of a business, over generated functions and their repairs. See "Judge of repairs" in test/README.md. */
import assert from "node:assert/strict";
import { it } from "node:test";

import { sized } from "../../packages/server/test/seed.ts";
import { PythonSimulator } from "../conformance/functions-simulator.ts";
import { lacksPython } from "../python-environment.ts";
import { judgeShops } from "./shop-story.ts";

const CASES = Number(process.env["BATON_TEST_CASES"] || sized({ usual: 600, full: 5_000 }));
const timeout = 120_000 + 200 * CASES;

it("keeps a shop's laws through retries in TypeScript", { timeout }, async () => {
  assert.deepEqual(await judgeShops(CASES), { faults: {}, unseen: [] });
});

it("keeps a shop's laws through retries in Python", { timeout, skip: lacksPython() }, async (t) => {
  const python = new PythonSimulator(t);

  const verdict = await judgeShops(Math.max(200, CASES / 10), (shop, network) =>
    python.worker({ shop }, network),
  );

  assert.deepEqual({ ...verdict, errors: python.errors }, { faults: {}, unseen: [], errors: "" });
});
