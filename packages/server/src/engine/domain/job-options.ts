/** The schemas of options that jobs, tasks and schedules share. */
import { Type } from "typebox";

import {
  MAX_ATTEMPTS_DEFAULT,
  MAX_ATTEMPTS_MAX,
  RETRY_BASE_MS_DEFAULT,
  RETRY_BASE_MS_MAX,
  RETRY_MAX_MS_DEFAULT,
  RETRY_MAX_MS_MAX,
  WANTED_LABELS_MAX,
  TIMEOUT_MS_MAX,
  WORKER_SLOTS_MAX,
} from "../../base/limits.ts";
import { optional } from "../../base/schema.ts";
import { RETRY_JITTERS, RETRY_STRATEGIES } from "./retry.ts";

const DAY_MS = 24 * 60 * 60 * 1_000;

/** A duration. Ranges are only described here: the operations check them. */
export function milliseconds(what: string): ReturnType<typeof Type.Integer> {
  return Type.Integer({ description: `${what} Milliseconds.` });
}

function timeout(what: string, byDefault: string): ReturnType<typeof Type.Integer> {
  const days = TIMEOUT_MS_MAX / DAY_MS;
  return milliseconds(`${what} 0 means no limit; at most ${days} days. Default: ${byDefault}.`);
}

export const RetryBody = Type.Object(
  {
    strategy: optional(
      Type.Enum(RETRY_STRATEGIES, { type: "string", description: "Default: exponential." }),
    ),
    baseMs: optional(
      milliseconds(`First delay, 0 to ${RETRY_BASE_MS_MAX}. Default: ${RETRY_BASE_MS_DEFAULT}.`),
    ),
    maxMs: optional(
      milliseconds(
        `Longest delay, baseMs to ${RETRY_MAX_MS_MAX}. Default: ${RETRY_MAX_MS_DEFAULT}.`,
      ),
    ),
    jitter: optional(
      Type.Enum(RETRY_JITTERS, {
        type: "string",
        description: "full (default): uniform between 0 and the delay.",
      }),
    ),
  },
  { additionalProperties: false, description: "How long to wait before the next attempt." },
);

/** Options that a job and a task's definition share. */
export const sharedOptions = {
  maxAttempts: optional(
    Type.Integer({
      description: `Failed attempts until the job is dead, 1 to ${MAX_ATTEMPTS_MAX}. Default: ${MAX_ATTEMPTS_DEFAULT}.`,
    }),
  ),
  retry: optional(RetryBody),
  attemptTimeoutMs: optional(timeout("Timeout of one attempt.", "1 hour")),
  queueTimeoutMs: optional(
    timeout("Timeout from when the job is due until its first attempt starts.", "no limit"),
  ),
  deadlineMs: optional(timeout("Deadline of the whole job, retries included.", "no limit")),
  heartbeatTimeoutMs: optional(
    timeout("Longest time between two progress reports or heartbeats of the handler.", "no limit"),
  ),
  cancelGraceMs: optional(
    milliseconds("Grace period for a handler to stop after it is aborted. Default: 10000."),
  ),
};

const labels = (description: string) =>
  optional(Type.Record(Type.String(), Type.String(), { description }));
/** Which workers run a job. */
export const wantsOptions = {
  requires: labels(
    `Only workers with these labels run the job, at most ${WANTED_LABELS_MAX}. \`>=2.1\` is a minimum version.`,
  ),
  prefers: labels(
    "A new job goes to a worker with these labels that has a free slot, or else to another one.",
  ),
  slots: optional(
    Type.Integer({
      description: `Slots of its worker that a job takes while it runs, 1 to ${WORKER_SLOTS_MAX}. Default: 1.`,
    }),
  ),
};
