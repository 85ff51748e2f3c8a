/** The arguments of the calls that find a job by its key, and that change a waiting job. */
import { refuse } from "../base/errors.ts";
import { shown } from "../base/shown.ts";
import type { JobOptions } from "../gen/options.ts";
import { readOptions } from "../time/time-options.ts";
import { checkText } from "../transport/check-message.ts";
import { readEnqueueOptions } from "./enqueue-options.ts";

/** New options for a waiting job, with the same meaning as in a submit. `delay: 0` runs it now. Absent options stay as they are. */
export interface JobChange extends Pick<JobOptions, "delayMs" | "runAt" | "priority" | "queue"> {
  /** From now to the earliest start, such as `"15m"`. */
  readonly delay?: JobOptions["delay"] | 0;
}

/** One of the keys that a job was submitted with. */
export type JobKey =
  | { readonly uniqueKey: string }
  | { readonly idempotencyKey: string }
  | { readonly debounceKey: string };

export interface ReadJobChange {
  readonly delayMs: number | undefined;
  readonly runAt: Date | undefined;
  readonly priority: number | undefined;
  readonly queue: string | undefined;
}

/** Checks a change, and converts its delay to milliseconds. The server checks ranges. @throws BatonError invalid_argument */
export function readJobChange(given: JobChange): ReadJobChange {
  if (typeof given !== "object" || given === null)
    refuse(`a change must be an object such as { delay: 0 }, got ${shown(given)}`);
  const { delay: _readAsMs, ...known } = readOptions(given, [
    "delayMs",
    "runAt",
    "priority",
    "queue",
  ]);
  const { delayMs, runAt, priority, queue } = readEnqueueOptions(known);
  return { delayMs, runAt, priority, queue };
}

/** The server checks that there is exactly one key. @throws BatonError invalid_argument */
export function readJobKey(given: JobKey): JobKey {
  if (typeof given !== "object" || given === null)
    refuse(`a key must be an object such as { uniqueKey: "a" }, got ${shown(given)}`);
  const key = readOptions(given, ["uniqueKey", "idempotencyKey", "debounceKey"]);
  for (const [name, text] of Object.entries(key)) if (text !== undefined) checkText(name, text);
  return key;
}
