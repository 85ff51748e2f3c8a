import assert from "node:assert/strict";
import { it } from "node:test";

import * as today from "@baton/sdk";

import { aModel } from "../../../packages/sdk/test/agent-fixture.ts";
import { anEmptyDatabaseConnection, databaseUrl } from "../../../packages/server/test/database.ts";
import { logger } from "../../../packages/server/test/values/a-site.ts";
import { missingHistory } from "../../../scripts/revisions.ts";
import { aStage } from "../../stage.ts";
import { programIn, Release, TODAY, WAIT, WAIT_MS } from "../release.ts";
import type * as Program from "./chat-program.ts";

const commit = "90241035";
const ORDERS = ["a", "b", "c"];
const skip = await missingHistory(TODAY, commit);

it(`a conversation of ${commit} goes on as without an upgrade`, { skip }, async (t) => {
  const stage = aStage(t);
  const release = await Release.build(stage, commit);
  const database = databaseUrl(await anEmptyDatabaseConnection(stage));
  const server = await release.server({ DATABASE_URL: database, BATON_METRICS_PORT: "off" });
  const { address } = server;
  const { runs } = release.client({ address });
  const refunds: string[] = [];
  const { model, requests } = await aModel(t, ({ messages }) => {
    const order = ORDERS[messages.filter(({ role }) => role === "user").length - 1] ?? "";
    const call = { id: order, tool: "refund", input: { order } };
    return messages.at(-1)?.role === "user" ? ["One moment.", call] : ["Done."];
  });
  const work = async (sdk: typeof today, tree: string) => {
    const file = programIn(tree, "programs-0139/chat-program.ts");
    const { chatOf }: typeof Program = await import(file);
    const workflows = [chatOf(model, (order) => void refunds.push(order))];
    const worker = sdk.createWorker({ address, logger, leaseMs: WAIT_MS, workflows });
    stage.after(() => worker.stop());
    await worker.start();
    return worker;
  };
  const converse = async (beforeApproval: (order: string) => unknown) => {
    const run = await runs.start("agent", ORDERS.length);
    for (const order of ORDERS) {
      const step = `approve refund ${order}`;
      await runs.signal(run.id, { name: "say", payload: order });
      for await (const { steps } of run.watch()) if (steps.some(({ name }) => name === step)) break;
      await beforeApproval(order);
      await runs.approve(run.id, step);
    }
    const output = await run.result(WAIT);
    const texts = JSON.stringify(await Array.fromAsync(run.stream("answer"))).match(/One|Done/g);
    return { output, texts, refunds: refunds.splice(0), requests: requests.splice(0) };
  };
  const first = await work(release.sdk, release.directory);
  const expected = await converse(() => undefined);

  const upgraded = await converse(async (order) => {
    if (order !== "b") return;
    await first.drain();
    await server.replace(TODAY);
    await work(today, TODAY);
  });

  assert.deepEqual([expected.refunds, expected.texts?.length], [ORDERS, 6]);
  assert.deepEqual(upgraded, expected);
});
