/** Retries, cancels and debounces of runs that have stored or encrypted values. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { before, describe, it } from "node:test";

import { aesCodec, durable, Fatal } from "@baton/sdk";
import { z } from "zod";

import { sql } from "../../src/db/sql.ts";
import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";
import { aSite, DAY_MS, logger } from "./a-site.ts";

const LARGE = "x".repeat(10_000);
const KEY = `k1:${randomBytes(32).toString("base64")}`;
const ROTATED = `k0:${randomBytes(32).toString("base64")},${KEY}`;
const DECODING = { ...aesCodec(KEY), keyId: undefined };

describe("a run with opaque values", () => {
  const cleanup = suiteCleanup();
  let site: Awaited<ReturnType<typeof aSite>>;
  let server: Awaited<ReturnType<typeof site.start>>;

  before(async () => {
    const limits = { BATON_PAYLOAD_BYTES_MAX: "4096", BATON_VALUE_BYTES_MAX: "100000" };
    site = await aSite(cleanup, limits);
    server = await site.start();
  });

  for (const [namespace, first, second, text, nextText] of [
    ["stored", undefined, undefined, LARGE, LARGE],
    ["encrypted", KEY, KEY, LARGE, LARGE],
    ["codec-on", undefined, KEY, "a", "a"],
    ["codec-on-stored", undefined, KEY, LARGE, LARGE],
    ["codec-off", KEY, DECODING, "a", "a"],
    ["new-key", KEY, ROTATED, "a", "a"],
    ["codec-on-new-input", undefined, KEY, "a", "private"],
    ["new-key-new-input", KEY, ROTATED, "a", "private"],
  ] as const)
    it(`repeats the finished steps of its child only for another input: ${namespace}`, async () => {
      const effects: string[] = [];
      const child = durable({
        name: "child",
        input: z.object({ text: z.string(), currency: z.string().default("EUR") }),
        async run(input, ctx) {
          await ctx.step("charge", () => effects.push("charge"));
          await ctx.step("ship", () => {
            if (effects.push("ship") === 2) throw new Fatal("closed");
          });
          return input.text;
        },
      });
      const parent = (own: string) =>
        durable({
          name: "parent",
          run: async (isFirst: boolean, ctx) =>
            isFirst ? ctx.continueAsNew(false) : ctx.call("child", child, { text: own }),
        });
      const old = await server.work({ namespace, codec: first, workflows: [parent(text), child] });
      const run = await server
        .connect({ namespace, codec: first })
        .runs.start("parent", text === LARGE);
      await assert.rejects(run.result(), /closed/);
      await old.drain();
      await server.work({ namespace, codec: second, workflows: [parent(nextText), child] });
      const { runs } = server.connect({ namespace, codec: second });

      await runs.retry(run.id);
      if (text !== nextText) {
        await until(async () => (await runs.count({ activity: "paused" })).counts?.running === 1);
        await runs.retry(run.id, { decisions: [{ step: "charge@*", answer: "again" }] });
      }

      assert.equal((await runs.wait(run.id)).output, nextText);
      assert.deepEqual(effects, [
        "charge",
        "ship",
        ...(text === nextText ? [] : ["charge"]),
        "ship",
      ]);
      const clear = sql`select from baton.run_finished where input like '%private%'`;
      assert.deepEqual(await site.db.query(clear), []);
    });

  it("keeps its compensations when a worker without the key gets its cancel", async () => {
    const effects: string[] = [];
    const order = durable({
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
    await until(async () => (await runs.get(id)).steps.some(({ name }) => name === "signal:paid"));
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

  it("cannot send two encrypted payloads with one message id", async () => {
    const inbox = durable({ name: "inbox", run: (_input, ctx) => ctx.waitFor("never") });
    const to = { workflow: "inbox", key: "one", start: {} };
    const sender = durable({
      name: "sender",
      run: (payload: number, ctx) => ctx.send("send", to, { name: "pay", id: "1", payload }),
    });
    const options = { namespace: "sending", codec: KEY };
    await server.work({ ...options, workflows: [inbox, sender] });
    const { runs } = server.connect(options);
    const send = async (cents: number) => (await runs.start(sender, cents)).result();

    assert.deepEqual(await send(100), await send(100));
    await assert.rejects(send(200), /another name or payload/);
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
