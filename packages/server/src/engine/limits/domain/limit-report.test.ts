import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { limitsToClose, narrownessOf, usedUnits } from "./limit-report.ts";
import { settledMs, waitMs } from "./permits.ts";

const rate = { count: 60, perMs: 60_000 };
const aLimit = (name: string, more: { key?: string; rate?: typeof rate; task?: string } = {}) => ({
  ...{ name: `ask/${name}`, ofTask: "ask", rate: more.rate },
  narrowness: narrownessOf({ task: "ask", ...more }),
});
const account = aLimit("account", { rate });
const tenant = aLimit("tenant", { rate, key: "${input.tenant}" });
const user = aLimit("user", { rate, key: "${input.tenant}/${tags.user}" });
const slots = aLimit("slots", { key: "${input.tenant}" });
const quota = { name: "quota", narrowness: narrownessOf({}) };

describe("a 429", () => {
  for (const [what, limits, closedLimit, closed] of [
    ["the tenant's rate, and not the account's", [account, tenant, slots], undefined, [tenant]],
    ["the key with the most parts", [tenant, user], undefined, [user]],
    ["a count with a key, and not a shared rate", [account, slots], undefined, [slots]],
    [
      "the shared rate if no limit has a key",
      [account, aLimit("count"), quota],
      undefined,
      [account],
    ],
    [
      "a tenant, and not a key of all tenants",
      [aLimit("t", { rate, key: "${task}" }), slots],
      undefined,
      [slots],
    ],
    ["no count of the whole namespace", [quota], undefined, []],
    ["the limit that it names", [account, tenant], "account", [account]],
    ["the limit that it names in full", [account, tenant], "ask/account", [account]],
    ["the most specific limit if its name is unknown", [account, tenant], "acount", [tenant]],
  ] as const) {
    it(`stops ${what}`, () =>
      assert.deepEqual(limitsToClose<typeof quota>(limits, { closedLimit }), closed));
  }
});

describe("reported usage", () => {
  it("is charged to weighted rates, and to another rate only by its name", () => {
    const usage = new Map([
      ["", 900],
      ["user", 3],
    ]);
    const limits = [
      { ...tenant, permits: "${input.tokens}" },
      account,
      user,
      { ...slots, permits: 2 },
    ];

    assert.deepEqual(
      limits.map((limit) => usedUnits(limit, { usage })),
      [900, undefined, 3, undefined],
    );
  });

  it("carries a debt into the next windows, and refunds only within the attempt's own window", () => {
    const windowed = { ...rate, isWindowed: true };
    // 10 s into a window, of which 40 units are used.
    const key = { inUse: 0, rate: windowed, clockMs: 10_000, nextInMs: 30_000 };
    const inDebtMs = settledMs(key, windowed, 140, 5_000);
    const waitIn = (windows: number) =>
      waitMs({ ...key, nextInMs: inDebtMs - windows * 60_000 }, 1);

    assert.deepEqual([waitIn(1), waitIn(2), waitIn(3)], [50_000, 50_000, 0]);
    assert.deepEqual(
      [5_000, 15_000].map((ranMs) => settledMs(key, windowed, -30, ranMs)),
      [0, 30_000],
    );
  });

  it("makes small jobs wait while a large one waits for the rate", () => {
    const key = { inUse: 0, rate: { ...rate, burst: 50 }, nextInMs: 40_000 };

    assert.deepEqual([waitMs(key, 1), waitMs({ ...key, larger: 30 }, 1)], [0, 20_000]);
  });
});
