/** The worker, the sender or the other caller of the scenario `large-values`: `value-process.ts <address>`. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { crc32 } from "node:zlib";

import { createClient, createWorker, task } from "@baton/sdk";

import { serveCommands } from "./party.ts";

const VISIT_PAUSE_MS = 10;
const WARM_UP_VISITS = 200;

const [address = ""] = process.argv.slice(2);
const client = createClient({ address });
// The result differs from the input, so that no store can keep them as one value.
const mark = task({ name: "mark", run: (text: string) => `!${text.slice(1)}` });
const inputs: { readonly text: string; readonly resultChecksum: number }[] = [];
const left = new AbortController();

serveCommands({
  work: () => createWorker({ address, tasks: [mark] }).start(),
  prepare({ count = 1, bytes = 2 }) {
    while (inputs.length < count) {
      // With its quotes, the JSON has exactly this size. PostgreSQL cannot compress random base64.
      const text = randomBytes(Math.ceil(bytes * 0.75))
        .toString("base64")
        .slice(0, bytes - 2);
      inputs.push({ text, resultChecksum: crc32(text.slice(1), crc32("!")) });
    }
    return Promise.resolve();
  },
  async send() {
    const startMs = performance.now();
    await Promise.all(
      inputs.splice(0).map(async ({ text, resultChecksum }) => {
        const job = await client.enqueue(mark, text);
        assert.equal(crc32(await job.result()), resultChecksum);
      }),
    );
    return [(performance.now() - startMs) / 1_000];
  },
  async warmUp() {
    for (let done = 0; done < WARM_UP_VISITS; done += 1) await submitMs();
  },
  async visit() {
    const waitsMs: number[] = [];
    for (; !left.signal.aborted; await sleep(VISIT_PAUSE_MS)) waitsMs.push(await submitMs());
    return waitsMs;
  },
  leave: () => Promise.resolve(left.abort()),
});

/** A submit needs the server's event loop, a connection of its pool and a commit. */
async function submitMs(): Promise<number> {
  const startMs = performance.now();
  await client.enqueue("noop", {});
  return performance.now() - startMs;
}
