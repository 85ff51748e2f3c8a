/** The task of the upgrade tests. Runs as a copy inside a release, so it uses only what the first release has. */
import { appendFileSync, existsSync } from "node:fs";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

import { Fatal, task } from "@baton/sdk";

export interface Call {
  /** The job or run that it belongs to. */
  readonly of: string;
  readonly value: unknown;
  /** The idempotency key of a function's step. */
  readonly key?: string;
  /** The process that has made the call, while its handler is halted. */
  readonly haltedIn?: number;
}

const POLL_MS = 100;
/** Shared by the workers of one test, whichever tree they run in. */
const FOLDER = process.env["BATON_TEST_FOLDER"] ?? "";
/** A worker that drains lets its halted handlers return. */
const draining = new AbortController();
process.once("SIGTERM", () => draining.abort());
const mayProceed = (): boolean => existsSync(path.join(FOLDER, "proceed"));

/** Records a call and returns its value. Until the test proceeds, "halt" blocks, "fail" fails and "fatal" fails for good. */
export async function perform(call: Call, signal: AbortSignal): Promise<{ value: unknown }> {
  const { value } = call;
  const line = JSON.stringify({ ...call, ...(value === "halt" && { haltedIn: process.pid }) });
  appendFileSync(path.join(FOLDER, "calls.jsonl"), `${line}\n`);
  if (value === "slow") await sleep(POLL_MS);
  if (value === "fail" && !mayProceed()) throw new Error("not yet");
  if (value === "fatal" && !mayProceed()) throw new Fatal("not yet");
  if (value === "halt")
    while (!mayProceed() && !draining.signal.aborted) await sleep(POLL_MS, undefined, { signal });
  return { value };
}

export const step = task({
  name: "step",
  run: ({ of, value }: Call, ctx) => {
    if (value === "log") ctx.log.info("logged", { of });
    return perform({ of, value }, ctx.signal);
  },
});
