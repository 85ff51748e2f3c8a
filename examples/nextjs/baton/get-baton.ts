import { embedBaton, type EmbeddedBaton } from "@baton/server";

import { createTables } from "./database";
import { sendReceipt } from "./tasks";

declare global {
  var startedBaton: Promise<EmbeddedBaton> | undefined;
}

// Next.js evaluates this module once per bundle, and after each edit. In development, starting
// again replaces the worker with one that has the new code, and keeps the server.
if (process.env.NODE_ENV === "development") globalThis.startedBaton = undefined;

/** Never call it at the top level of a module: `next build` runs that. */
export function getBaton(): Promise<EmbeddedBaton> {
  return (globalThis.startedBaton ??= start());
}

/** Lets running jobs finish before the process exits. */
export function stopOnSignals(): void {
  const stop = async () => {
    console.log("Finishing running jobs.");
    await (await getBaton()).stop();
    process.exit(0);
  };
  let stopped: Promise<void> | undefined;
  for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => void (stopped ??= stop()));
}

async function start(): Promise<EmbeddedBaton> {
  const databaseUrl = process.env.DATABASE_URL;
  if (!databaseUrl) throw new Error("Set DATABASE_URL to your PostgreSQL database.");
  await createTables();
  return embedBaton({ databaseUrl, tasks: [sendReceipt] });
}
