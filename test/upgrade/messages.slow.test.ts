/** The large and encrypted values, messages, streams and unresolved steps that this release was the first to store. */
import assert from "node:assert/strict";
import { it } from "node:test";

import * as today from "@baton/sdk";

import { anEmptyDatabaseConnection, databaseUrl } from "../../packages/server/test/database.ts";
import { logger } from "../../packages/server/test/values/a-site.ts";
import { missingHistory } from "../../scripts/revisions.ts";
import { aStage } from "../stage.ts";
import { dismissByHand, NOT_CONTINUED } from "./end-by-hand.ts";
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
  const work = async (sdk: typeof today) => {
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
      workflows: [chat, pay],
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
  await work(today);
  const client = release.client({ address, codec }, today);

  await t.test("keeps large and encrypted values, replies, messages and streams", async () => {
    assert.ok((await client.runs.wait(chat.id, WAIT)).output === LARGE);
    assert.equal(await client.runs.ask(chat.id, { name: "say", payload: "before", id: "1" }), 1);
    assert.equal(await client.runs.ask(chat.id, { name: "say", payload: "buffered", id: "2" }), 2);
    const chunks = JSON.stringify(
      await Array.fromAsync(client.runs.handle(chat.id).stream("answers")),
    );
    assert.deepEqual(chunks.match(/before|buffered/g), ["before", "buffered"]);
  });
  await t.test(
    "keeps an unresolved step, which an operator can dismiss, and whose undo runs nothing",
    async () => {
      assert.equal(doubted.unresolved.length, 1);
      assert.partialDeepStrictEqual((await client.runs.get(pay.id)).unresolved, doubted.unresolved);
      await client.runs.undo(pay.id, "charge");
      const [kept] = (await client.runs.wait(pay.id, WAIT)).unresolved;
      assert.match(kept?.message ?? "", NOT_CONTINUED);
      const operator = await Release.today(stage);
      const baton = (...words: readonly string[]) =>
        operator.command({ BATON_ADDRESS: address }, ...words);
      assert.deepEqual(await dismissByHand({ client, baton }, pay.id), ["charge"]);
      assert.deepEqual(
        [(await client.runs.get(pay.id)).error?.code, effects],
        ["Error", ["charge"]],
      );
    },
  );
});
