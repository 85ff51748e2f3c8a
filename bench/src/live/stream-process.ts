/** The writers or the readers of the scenario `streams`: `stream-process.ts <address> <origin>`. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { get, type IncomingMessage } from "node:http";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";

import { createClient, createWorker, task } from "@baton/sdk";

import { nowUs } from "../clock.ts";
import type { Numbers } from "../messages.ts";
import { serveCommands } from "./party.ts";

const [address = "", origin = ""] = process.argv.slice(2);
/** When the first chunk is due: all readers are connected by then. */
const start = Promise.withResolvers<number>();
/** How late each write was. Writers that fall behind offer less load. */
const lagsMs: number[] = [];
const responses: IncomingMessage[] = [];

serveCommands({
  work,
  connect,
  write: () => Promise.resolve(start.resolve(nowUs())),
  read: async (load) => (await Promise.all(responses.map((one) => read(one, load)))).flat(),
  lags: () => Promise.resolve(lagsMs),
});

async function work(load: Numbers): Promise<void> {
  const { streams = 1, perSecond = 1, warmUpSeconds = 0, seconds = 1 } = load;
  const write = task({
    name: "write",
    async run(index: number, ctx) {
      const tokens = ctx.stream("tokens");
      const startUs = await start.promise;
      for (let number = 0; number < (warmUpSeconds + seconds) * perSecond; number += 1) {
        const dueUs = startUs + ((number + index / streams) / perSecond) * 1e6;
        const earlyMs = Math.ceil((dueUs - nowUs()) / 1_000);
        if (earlyMs > 0) await sleep(earlyMs);
        const atUs = nowUs();
        if (number >= warmUpSeconds * perSecond) lagsMs.push((atUs - dueUs) / 1_000);
        await tokens.write(`${number}@${atUs}`);
      }
    },
  });
  await createWorker({ address, tasks: [write], slots: streams }).start();
}

async function connect({ streams = 1 }: Numbers): Promise<void> {
  const client = createClient({ address });
  for (let index = 0; index < streams; index += 1) {
    const { id } = await client.enqueue("write", index);
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      get(`${origin}/api/v1/jobs/${id}/streams/tokens`, resolve).once("error", reject);
    });
    assert.equal(response.statusCode, 200);
    responses.push(response);
  }
}

/** @returns the latency of each chunk after the warm-up, in milliseconds */
async function read(input: IncomingMessage, load: Numbers): Promise<readonly number[]> {
  const { perSecond = 1, warmUpSeconds = 0, seconds = 1 } = load;
  const numbers: number[] = [];
  const delaysMs: number[] = [];
  let last = "";
  const lines = createInterface({ input }).on("line", (line) => {
    if (!line.startsWith("data:")) return;
    last = line;
    const [, number, atUs] = /"(\d+)@(\d+)"/.exec(line) ?? [];
    if (number === undefined) return;
    numbers.push(Number(number));
    delaysMs.push((nowUs() - Number(atUs)) / 1_000);
  });
  await once(lines, "close");
  assert.match(last, /"succeeded"/);
  assert.equal(numbers.length, (warmUpSeconds + seconds) * perSecond);
  assert.deepEqual(numbers, [...numbers.keys()]);
  return delaysMs.slice(warmUpSeconds * perSecond);
}
