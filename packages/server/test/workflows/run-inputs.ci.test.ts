/** What a run's start checks and fills in, on a real engine. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { anEngine, type StartedEngine } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";

const steps = { only: { pass: 1 } };
const SLOW = { required: ["s"], properties: { s: { pattern: "^(a+)+$" } } };
const HOSTILE = JSON.stringify({ s: `${"a".repeat(40)}!` });
const WITH_DEFAULT = { properties: { currency: { default: "EUR" }, day: { pattern: "-26$" } } };

describe("the start of a run", () => {
  const cleanup = suiteCleanup();
  let operations: StartedEngine["operations"];
  before(async () => {
    ({ operations } = await anEngine(await aDatabase(cleanup), cleanup));
    await operations.workflowPut({ name: "pay", inputSchema: WITH_DEFAULT, steps });
  });

  it("fills in defaults, and keeps all digits", async () => {
    const input = '{"id":1234567890123456789,"price":1.10}';

    const { runId } = await operations.runStart({ workflow: "pay", input });

    const expected = '{"id":1234567890123456789,"price":1.10,"currency":"EUR"}';
    assert.equal((await operations.runGet(runId)).input, expected);
  });

  it("gives a limit's key the defaults", async () => {
    const limit = { count: 1, key: "${input.currency}" };
    const definition = { name: "limited", inputSchema: WITH_DEFAULT, limit, steps };

    const { runId } = await operations.runStart({ definition, input: "{}" });

    assert.match((await operations.runGet(runId)).limitKey ?? "", /EUR/);
  });

  it("refuses an input that a pattern is slow for, and checks the next one", async () => {
    await operations.workflowPut({ name: "slow", inputSchema: SLOW, steps });
    const start = (input: string) => operations.runStart({ workflow: "slow", input });

    await assert.rejects(start(HOSTILE), { code: "input_check_timed_out" });

    await assert.rejects(start("{}"), { code: "invalid_input" });
    await start('{"s":"aa"}');
  });

  it("refuses a definition whose schema cannot be used", async () => {
    const definition = { name: "broken", inputSchema: { type: "thing" }, steps };

    await assert.rejects(operations.runStart({ definition, input: "1" }), {
      code: "invalid_workflow",
      message: /^inputSchema cannot be used: /,
    });
  });

  for (const [what, request] of [
    ["17 tags", { tags: Array.from({ length: 17 }, (_, index) => `t${index}`) }],
    ["a long tag", { tags: ["t".repeat(129)] }],
    ["a control character in a tag", { tags: ["a\u001b"] }],
    ["a long correlation id", { correlationId: "c".repeat(256) }],
    ["a control character in a correlation id", { correlationId: "a\nb" }],
  ] as const) {
    it(`refuses ${what} on a strict server`, async () => {
      await assert.rejects(operations.runStart({ workflow: "pay", input: "{}", ...request }), {
        code: "invalid_argument",
      });
    });
  }

  it("takes an empty correlation id, as Conductor's clients send it", async () => {
    await operations.runStart({ workflow: "pay", input: "{}", correlationId: "" });
  });

  it("checks the input of each tick, which has its local date", async () => {
    const rule = { cron: "30 0 * * *", timeZone: "Europe/Berlin" };
    const job = { task: "workflow:pay", input: '{"day":"${tick.localDate}"}' };
    await operations.schedulePut({ name: "nightly", rule, job });
    const range = { from: new Date("2025-12-24T12:00Z"), to: new Date("2025-12-26T12:00Z") };
    const ticks = async () => (await operations.tickList({ schedule: "nightly" })).items;

    await operations.scheduleBackfill("nightly", { ...range, isConfirmed: false });

    await until(async () => (await ticks()).length === 2);
    const [fired, skipped] = (await ticks()).toSorted((a, b) => +b.nominalAt - +a.nominalAt);
    assert.match(skipped?.reason ?? "", /input.day must match pattern "-26\$", got "2025-12-25"/);
    const run = await operations.runGet(fired?.jobId ?? "");
    assert.equal(run.input, '{"day":"2025-12-26","currency":"EUR"}');
  });
});
