import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { aDatabase } from "../../../../test/database.ts";
import { limitList } from "../store/job-limit.ts";
import { DEFAULT_SCOPE } from "../../../base/scope.ts";
import { JobLimits } from "./job-limits.ts";

describe("limits that definitions of tasks bring", () => {
  it("change when their rate begins to count in windows", async (t) => {
    const db = await aDatabase(t);
    const limits = new JobLimits(db);
    const rate = { count: 5, perMs: 1_000 };
    await limits.define(DEFAULT_SCOPE, [{ name: "pay", limits: [{ name: "bank", rate }] }]);

    const windowed = { ...rate, isWindowed: true };
    await limits.define(DEFAULT_SCOPE, [
      { name: "pay", limits: [{ name: "bank", rate: windowed }] },
    ]);

    const [limit] = await limitList(db, 1);
    assert.deepEqual(limit?.rate, windowed);
  });
});
