/** The progress of a server's drain: as text, and as something to wait for. */
import { setTimeout as sleep } from "node:timers/promises";

import type { Client, ServerView } from "@baton/sdk";

import { CliError } from "../../base/shell/cli-error.ts";
import { printable } from "../output/terminal.ts";

const LOOK_MS = 500;

/** The word for a table; undefined for a server in service. */
export function drainState({ isDraining, isDrained }: ServerView): string | undefined {
  if (!isDraining) return undefined;
  return isDrained ? "drained" : "draining";
}

/** Says whether a server under a drain is safe to stop, and which workers prevent that. */
export function drainText(server: ServerView): string {
  const { isDrained, dependentWorkers, workerCount } = server;
  const name = printable(server.name);
  if (isDrained) return `${name} is drained, and safe to stop.`;
  const state = `${name} is draining, and not safe to stop yet.`;
  if (dependentWorkers.length === 0) return state;
  const names = dependentWorkers.map((worker) => printable(worker)).join(", ");
  const moreCount = workerCount - dependentWorkers.length;
  return `${state} These workers depend on it: ${names}${moreCount > 0 ? ` and ${moreCount} more` : ""}.`;
}

/** Waits until the server is safe to stop. @throws CliError deadline_exceeded, server_not_found, drain_ended */
export async function awaitDrained(
  client: Client,
  name: string,
  timeoutMs: number,
): Promise<ServerView> {
  const endsAtMs = performance.now() + timeoutMs;
  for (;;) {
    // A server that has lost its lease continues under a new id, so it is found by its name.
    const server = (await client.servers()).find((one) => one.isAlive && one.name === name);
    if (server === undefined)
      throw new CliError("server_not_found", `${printable(name)} has stopped during its drain.`);
    if (server.isDrained) return server;
    if (!server.isDraining)
      throw new CliError("drain_ended", `${printable(name)} is back in service. Do not stop it.`);
    if (performance.now() >= endsAtMs) {
      const { dependentWorkers } = server;
      const advice =
        server.workerCount > 0
          ? "Give them the address of another server, or stop them."
          : "It waits for its stop delay, and for another server that is in service.";
      throw new CliError("deadline_exceeded", `${drainText(server)} ${advice}`, {
        dependentWorkers,
      });
    }
    await sleep(LOOK_MS);
  }
}
