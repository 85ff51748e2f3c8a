/** What happens to a leased job that cannot be delivered because of its opaque values. */
import { hasOpaque, unreadableDelayMs } from "@baton/sdk/internal";

import { OPAQUE_WORDS } from "../../base/json/opaque-json.ts";
import type { JobOptions } from "./check-spec.ts";
import type { ReportedOutcome } from "./outcome.ts";

interface Leased {
  readonly attempt: number;
  readonly input: string;
  readonly options?: JobOptions | undefined;
}

/** @returns undefined when the worker can have the job */
export function outcomeInPlaceOf(
  { attempt, input, options }: Leased,
  knowsValues: boolean,
): ReportedOutcome | undefined {
  if (options?.refusal !== undefined)
    return { kind: "failed", error: { code: "opaque_value", message: options.refusal } };
  return knowsValues || !hasOpaque(input) ? undefined : waitForNewerWorker(attempt);
}

/** It uses up no attempt. */
export function waitForNewerWorker(attempt: number): ReportedOutcome {
  const message = `The job needs a worker with a current SDK: it has a value that is ${OPAQUE_WORDS}.`;
  return {
    kind: "snoozed",
    delayMs: unreadableDelayMs(attempt),
    error: { code: "worker_outdated", message },
  };
}
