import assert from "node:assert/strict";
import { describe, it } from "node:test";
import pg from "pg";

import { openPlainPool } from "./plain-pool.ts";

describe("a plain pool with several hosts", () => {
  it("reaches the working host although another statement has found it meanwhile", async (t) => {
    const firstEnd = Promise.withResolvers<void>();
    t.mock.method(pg.Pool.prototype, "query", async function (this: pg.Pool, text: string) {
      if (this.options.connectionString?.includes("working") === true) return { rowCount: 1 };
      if (text === "second") await firstEnd.promise;
      throw new Error("the host is down");
    });
    const pool = openPlainPool("postgres://user@down.invalid,working.invalid/app");
    t.after(() => pool.close());

    const results = await Promise.all([
      pool.query("first").finally(firstEnd.resolve),
      pool.query("second"),
    ]);

    assert.deepEqual(results, [{ rowCount: 1 }, { rowCount: 1 }]);
  });
});
