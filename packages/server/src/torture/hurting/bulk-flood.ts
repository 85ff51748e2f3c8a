/** The fault in which one producer sends more bulks than a server can take. */
import { setTimeout as sleep } from "node:timers/promises";

import type { Client } from "@baton/sdk";

import { BULK_JOBS_MAX } from "../../base/limits.ts";

/** No worker runs its jobs. */
const FLOOD_TASK = "torture-flood";
const CALLER_COUNT = 400;
const FLOOD_MS = 20_000;
/** What `Retry-After` asks for. */
const PAUSE_MS = 1_000;
/** Another fault may halt the server. */
const CALL_MS_MAX = 60_000;

/** Must precede {@link floodWithBulks}. */
export async function prepareFlood(client: Client): Promise<void> {
  await client.tasks.put({ name: FLOOD_TASK });
}

/** @param origin `http://host:port` of the server @returns how it responded */
export async function floodWithBulks(origin: string): Promise<string> {
  // All bulks have the same keys. Each costs the server as much as a new one, but the floods of a long torture do not fill the disk.
  const jobs = Array.from({ length: BULK_JOBS_MAX }, (_, index) => ({
    task: FLOOD_TASK,
    input: { index },
    idempotencyKey: `flood-${index}`,
  }));
  const body = Buffer.from(JSON.stringify({ jobs }));
  const counts = new Map<string, number>();
  const endMs = performance.now() + FLOOD_MS;
  const call = async (): Promise<void> => {
    while (performance.now() < endMs) {
      const status = await post(`${origin}/api/v1/jobs/bulk`, body).catch(() => "no response");
      counts.set(status, (counts.get(status) ?? 0) + 1);
      await sleep(PAUSE_MS);
    }
  };
  await Promise.all(Array.from({ length: CALLER_COUNT }, call));
  return [...counts].map(([status, count]) => `${count} × ${status}`).join(", ");
}

async function post(url: string, body: Buffer<ArrayBuffer>): Promise<string> {
  const headers = { "content-type": "application/json" };
  const response = await fetch(url, {
    method: "POST",
    headers,
    body,
    signal: AbortSignal.timeout(CALL_MS_MAX),
  });
  await response.arrayBuffer();
  return String(response.status);
}
