/** Retries, cancels and debounces of runs that have stored or encrypted values. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { before, describe, it } from "node:test";

import { Fatal, workflow } from "@baton/sdk";

import { sql } from "../../src/db/sql.ts";
import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";
import { aSite, DAY_MS, logger } from "./a-site.ts";

const LARGE = "x".repeat(10_000);
const KEY = `k1:${randomBytes(32).toString("base64")}`;

describe("a run with opaque values", () => {
  const cleanup = suiteCleanup();
  let site: Awaited<ReturnType<typeof aSite>>;
  let server: Awaited<ReturnType<typeof site.start>>;

  before(async () => {
    const limits = { BATON_PAYLOAD_BYTES_MAX: "4096", BATON_VALUE_BYTES_MAX: "100000" };
    site = await aSite(cleanup, limits);
    server = await site.start();
  });

  it("continues its child after a retry, and repeats no finished step", async () => {
    for (const options of [{}, { namespace: "secure", codec: KEY }]) {
      const effects: string[] = [];
      const child = workflow({
        name: "child",
        async run(_input: unknown, ctx) {
          await ctx.step("charge", () => effects.push("charge"));
          await ctx.step("ship", () => {
            if (effects.push("ship") === 2) throw new Fatal("closed");
          });
        },
      });
      const parent = workflow({
        name: "parent",
        run: (_input, ctx) => ctx.call("child", child, LARGE),
      });
      await server.work({ ...options, workflows: [parent, child] });
      const { runs } = server.connect(options);
      const run = await runs.start(parent, null);
      await assert.rejects(run.result(), /closed/);

      await runs.retry(run.id);
      await run.result();

      assert.deepEqual(effects, ["charge", "ship", "ship"]);
    }
  });

  it("keeps its compensations when a worker without the key gets its cancel", async () => {
    const effects: string[] = [];
    const order = workflow({
      name: "order",
      async run(_input, ctx) {
        await ctx.step("charge", () => effects.push("charge"), {
          compensate: () => effects.push("refund"),
        });
        return ctx.waitFor("paid");
      },
    });
    const options = { namespace: "cancelling", workflows: [order] };
    const { runs } = server.connect({ namespace: options.namespace, codec: KEY });
    const first = await server.work({ ...options, codec: KEY });
    const { id } = await runs.start(order, null);
    await until(async () => (await runs.get(id)).steps.length === 2);
    await first.drain();
    await runs.cancel(id);
    const warnings: string[] = [];
    const warn = (message: string): void => void warnings.push(message);

    const keyless = await server.work({ ...options, logger: { ...logger, warn } });
    await until(() => warnings.some((one) => one.startsWith("a job cannot run")));
    await keyless.drain();
    await server.work({ ...options, codec: KEY });

    assert.deepEqual([(await runs.wait(id)).state, effects], ["cancelled", ["charge", "refund"]]);
  });

  it("owns the input that a debounce gives it", async () => {
    const { runs, workflows } = server.client;
    await workflows.put({ name: "later", steps: { wait: { wait: { signal: "go" } } } });
    const options = { debounce: { key: "k", delayMs: DAY_MS } };
    const { id } = await runs.start("later", 1, options);

    await runs.start("later", LARGE, options);

    const owned = await site.db.query(sql`select from baton.value_owner where owner_id = ${id}`);
    assert.equal(owned.length, 1);
  });
});
