/** A durable counter, or its caller, for the scenario `ask`: `ask-process.ts <engine> <target…>`. */
import assert from "node:assert/strict";
import { Agent, request, type IncomingMessage } from "node:http";
import { json } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";

import { createClient, createWorker, durable } from "@baton/sdk";

import { deployService, loadRestate } from "../workflows/restate-workflows.ts";
import { serveCommands } from "./party.ts";

/** Adds to the counter. @returns its new total */
type Add = (amount: number) => Promise<unknown>;

/** Keeps a fast machine within the limit of a history. */
const CALLS_MAX = 5_000;

const [engine, target = "", ingressUrl = "", adminUrl = ""] = process.argv.slice(2);
const add = engine === "restate" ? restateCaller() : batonCaller();
let expected = 0;

serveCommands({
  work: engine === "restate" ? serveObject : serveFunction,
  async call({ seconds = 1, pauseMs = 0 }) {
    const callsMs: number[] = [];
    const endMs = performance.now() + seconds * 1_000;
    while (performance.now() < endMs && callsMs.length < CALLS_MAX) {
      if (pauseMs > 0) await sleep(pauseMs);
      const startMs = performance.now();
      const total = await add(1);
      callsMs.push(performance.now() - startMs);
      expected += 1;
      assert.equal(total, expected);
    }
    return callsMs;
  },
});

async function serveFunction(): Promise<void> {
  const counter = durable({
    name: "counter",
    async run(_input, ctx) {
      let total = 0;
      for (;;) {
        const { payload, reply } = await ctx.receive("add");
        total += Number(payload);
        await reply(total);
      }
    },
  });
  await createWorker({ address: target, workflows: [counter] }).start();
}

function batonCaller(): Add {
  const client = createClient({ address: target });
  const to = { workflow: "counter", key: "one", start: {} };
  return (payload) => client.runs.ask(to, { name: "add", payload });
}

async function serveObject(): Promise<void> {
  const sdk = loadRestate(target);
  const counter = sdk.object({
    name: "counter",
    handlers: {
      add: async (context, amount) => {
        const total = ((await context.get("total")) ?? 0) + amount;
        context.set("total", total);
        return total;
      },
    },
  });
  await deployService(sdk, counter, adminUrl);
}

/** Over one open connection. Restate's own client uses `fetch`, which is slower. */
function restateCaller(): Add {
  const headers = { "content-type": "application/json" };
  const options = { agent: new Agent({ keepAlive: true }), method: "POST", headers };
  return async (amount) =>
    json(
      await new Promise<IncomingMessage>((resolve, reject) => {
        request(`${ingressUrl}/counter/one/add`, options, resolve)
          .once("error", reject)
          .end(String(amount));
      }),
    );
}
