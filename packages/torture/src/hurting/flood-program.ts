/** A producer that floods a server with bulks, and prints the responses. Its arguments are the server's origin and the task. */
import { request } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";

import { BULK_JOBS_MAX } from "@baton/server/internal";

const CALLER_COUNT = 400;
const FLOOD_MS = 20_000;
/** What `Retry-After` asks for. */
const PAUSE_MS = 1_000;
/** Another fault may stall the database. */
const CALL_MS_MAX = 60_000;

const [origin, task] = process.argv.slice(2);
// All bulks have the same keys. Each must still be parsed and checked, but the floods of a long torture do not fill the disk.
const jobs = Array.from({ length: BULK_JOBS_MAX }, (_, index) => ({
  task,
  idempotencyKey: `f${index}`,
}));
const body = Buffer.from(JSON.stringify({ jobs }));
const counts = new Map<string, number>();
const endMs = performance.now() + FLOOD_MS;

await Promise.all(Array.from({ length: CALLER_COUNT }, call));
process.stdout.write([...counts].map(([status, count]) => `${count} × ${status}`).join(", "));

async function call(): Promise<void> {
  while (performance.now() < endMs) {
    const status = await post();
    counts.set(status, (counts.get(status) ?? 0) + 1);
    await sleep(PAUSE_MS);
  }
}

/** Not `fetch`, which copies the body for each call and would take the CPU from the cluster. */
function post(): Promise<string> {
  const headers = { "content-type": "application/json" };
  const options = { method: "POST", headers, signal: AbortSignal.timeout(CALL_MS_MAX) };
  return new Promise((resolve) => {
    request(`${origin}/api/v1/jobs/bulk`, options, (response) => {
      response.resume().once("close", () => resolve(String(response.statusCode)));
    })
      .on("error", () => resolve("no response"))
      .end(body);
  });
}
