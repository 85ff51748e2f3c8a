/** The large and encrypted values, messages, streams and unresolved steps that this release was the first to store. */
import assert from "node:assert/strict";
import { it } from "node:test";

import * as today from "@baton/sdk";

import { anEmptyDatabaseConnection, databaseUrl } from "../../packages/server/test/database.ts";
import { logger } from "../../packages/server/test/values/a-site.ts";
import { missingHistory } from "../../scripts/revisions.ts";
import { aStage } from "../stage.ts";
import { functionFormOf, Release, TODAY, WAIT, WAIT_MS } from "./release.ts";

const commit = "90241035";
const LARGE = "x".repeat(1_500_000);
const codec = `k:${Buffer.alloc(32, 7).toString("base64")}`;

it(`an upgrade from ${commit}`, { skip: await missingHistory(TODAY, commit) }, async (t) => {
  const stage = aStage(t);
  const release = await Release.build(stage, commit);
  const database = databaseUrl(await anEmptyDatabaseConnection(stage));
  const server = await release.server({ DATABASE_URL: database, BATON_METRICS_PORT: "off" });
  const { address } = server;
  const effects: string[] = [];
  const work = async (sdk: typeof today, names = ["chat", "pay"]) => {
    const define = functionFormOf(sdk);
    const chat = define({
      name: "chat",
      async run(text: string, ctx) {
        const kept = await ctx.step("keep", () => text);
        for (const turn of [1, 2]) {
          const { payload, reply } = await ctx.receive<string>("say");
          await ctx.step("answer", (step) => step.stream("answers").write(payload));
          await reply(turn);
        }
        return kept;
      },
    });
    const charge = () => effects.push("charge") > 1 || Promise.reject(new Error("no response"));
    const options = { maxAttempts: 1, compensate: () => effects.push("refund") };
    const pay = define({
      name: "pay",
      run: (_input, ctx) => ctx.step("charge", charge, options),
    });
    const worker = sdk.createWorker({
      address,
      logger,
      codec,
      leaseMs: WAIT_MS,
      workflows: [chat, pay].filter(({ name }) => names.includes(name)),
    });
    stage.after(() => worker.stop());
    await worker.start();
    return worker;
  };
  const first = await work(release.sdk);
  const { runs } = release.client({ address, codec });
  const chat = await runs.start("chat", LARGE);
  await chat.ask({ name: "say", payload: "before", id: "1" });
  const pay = await runs.start("pay", null);
  const doubted = await runs.wait(pay.id, WAIT);
  await first.drain();
  await runs.send(chat.id, { name: "say", payload: "buffered", id: "2" });

  await server.replace(TODAY);
  await work(today, ["chat"]);
  // Only a worker of 0.5 can undo a step of a failed run of the older form.
  await work((await Release.build(stage, "1a088bc9")).sdk, ["pay"]);

  await t.test("keeps large and encrypted values, replies, messages and streams", async () => {
    assert.ok((await chat.result(WAIT)) === LARGE);
    assert.equal(await chat.ask({ name: "say", payload: "before", id: "1" }), 1);
    assert.equal(await chat.ask({ name: "say", payload: "buffered", id: "2" }), 2);
    const chunks = JSON.stringify(await Array.fromAsync(chat.stream("answers")));
    assert.deepEqual(chunks.match(/before|buffered/g), ["before", "buffered"]);
  });
  await t.test("keeps an unresolved step, which an operator can undo", async () => {
    assert.deepEqual((await runs.get(pay.id)).unresolved, doubted.unresolved);
    await runs.undo(pay.id, "charge");
    const { error, unresolved } = await runs.wait(pay.id, WAIT);
    assert.deepEqual(
      [error?.code, unresolved, effects],
      ["Error", [], ["charge", "charge", "refund"]],
    );
  });
});
