/** The fault in which one producer sends more bulks than a server can take. */
import { execFile } from "node:child_process";
import path from "node:path";
import { promisify } from "node:util";

import type { Client } from "@baton/sdk";

/** No worker runs its jobs. */
const FLOOD_TASK = "torture-flood";
const PROGRAM = path.join(
  import.meta.dirname,
  `flood-program${path.extname(import.meta.filename)}`,
);

/** Must precede {@link floodWithBulks}. */
export async function prepareFlood(client: Client): Promise<void> {
  await client.tasks.put({ name: FLOOD_TASK });
}

/**
 * The producer has a process of its own. This one carries all traffic to the database, which would stall while it sends the flood.
 *
 * @param origin `http://host:port` of the server
 * @returns how it responded
 */
export async function floodWithBulks(origin: string): Promise<string> {
  const options = process.execArgv.filter((option) => option.startsWith("--conditions"));
  const { stdout } = await promisify(execFile)(process.execPath, [
    ...options,
    PROGRAM,
    origin,
    FLOOD_TASK,
  ]);
  return stdout;
}
