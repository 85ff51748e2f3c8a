/** The task of the upgrade tests. Runs as a copy inside a release, so it uses only what the first release has. */
import { appendFileSync, existsSync } from "node:fs";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

import { Fatal, task } from "@baton/sdk";

export interface Call {
  /** The job or run that it belongs to. */
  readonly of: string;
  readonly value: unknown;
}

const POLL_MS = 100;
const mayProceed = (): boolean => existsSync(path.join(import.meta.dirname, "proceed"));

/** Records its call and returns the value. Until the test proceeds, "halt" blocks, "fail" fails and "fatal" fails for good. */
export const step = task({
  name: "step",
  run: async ({ of, value }: Call, ctx) => {
    appendFileSync(
      path.join(import.meta.dirname, "calls.jsonl"),
      `${JSON.stringify({ of, value })}\n`,
    );
    if (value === "log") ctx.log.info("logged", { of });
    if (value === "slow") await sleep(POLL_MS);
    if (value === "fail" && !mayProceed()) throw new Error("not yet");
    if (value === "fatal" && !mayProceed()) throw new Fatal("not yet");
    if (value === "halt")
      while (!mayProceed()) await sleep(POLL_MS, undefined, { signal: ctx.signal });
    return { value };
  },
});
