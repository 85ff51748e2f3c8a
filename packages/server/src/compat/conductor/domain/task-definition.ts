/** Definitions of tasks: Conductor's as Baton's. */
import {
  DELAY_MS_MAX,
  MAX_ATTEMPTS_MAX,
  RETRY_MAX_MS_MAX,
  TIMEOUT_MS_MAX,
} from "../../../base/limits.ts";
import {
  retryDelayMs,
  type RetryPolicy,
  type RetryStrategy,
} from "../../../engine/jobs/domain/retry.ts";
import type { JobLimit } from "../../../engine/limits/domain/limit-view.ts";
import type { TaskDefinition } from "../../../engine/queues/domain/task-view.ts";
import type { ConductorTaskDef } from "./definition.ts";
import { rootsIn } from "./parameters.ts";
import { memberOf } from "./references.ts";

const STRATEGIES = {
  FIXED: "fixed",
  LINEAR_BACKOFF: "linear",
  EXPONENTIAL_BACKOFF: "exponential",
} as const satisfies Record<string, RetryStrategy>;

/** What a task has in Conductor that says nothing else. */
const RETRY_COUNT_DEFAULT = 3;
const RETRY_DELAY_SECONDS_DEFAULT = 60;
const RESPONSE_TIMEOUT_SECONDS_DEFAULT = 3_600;

/** A task without a definition has Conductor's defaults. */
export const WITHOUT_DEFINITION = jobOptionsOf({ name: "" });

/** How a task's jobs are tried again and when they are given up. */
export function jobOptionsOf(
  definition: ConductorTaskDef,
): Omit<TaskDefinition, "name" | "updatedAt"> {
  const { timeoutPolicy, totalTimeoutSeconds } = definition;
  const { timeoutSeconds, pollTimeoutSeconds }: Partial<ConductorTaskDef> =
    timeoutPolicy === "ALERT_ONLY" ? {} : definition;
  return {
    maxAttempts: attemptsOf(retriesOf(definition)),
    retry: retryOf(definition),
    attemptTimeoutMs: limitedMs(timeoutSeconds ?? 0),
    heartbeatTimeoutMs: limitedMs(responseSecondsOf(definition)),
    // A worker that polls cannot be told to stop: there is nothing to wait for.
    cancelGraceMs: 0,
    ...((pollTimeoutSeconds ?? 0) > 0 && { queueTimeoutMs: pollWaitMs(definition) }),
    ...((totalTimeoutSeconds ?? 0) > 0 && { deadlineMs: limitedMs(Number(totalTimeoutSeconds)) }),
  };
}

export function responseSecondsOf({ responseTimeoutSeconds }: ConductorTaskDef): number {
  return responseTimeoutSeconds ?? RESPONSE_TIMEOUT_SECONDS_DEFAULT;
}

export function retriesOf({ retryCount }: ConductorTaskDef): number {
  return retryCount ?? RETRY_COUNT_DEFAULT;
}

/** The pause before a retry, without jitter. @param retryCount of the attempt that has failed */
export function backoffSeconds(definition: ConductorTaskDef, retryCount: number): number {
  const { maxRetryDelaySeconds: most } = definition;
  const policy = { ...retryOf(definition), maxMs: most ? most * 1_000 : DELAY_MS_MAX };
  return retryDelayMs(policy, Math.min(retryCount + 1, 1_000), 0) / 1_000;
}

/** Definitions that come as data are not checked like others. */
export function limitedMs(seconds: number): number {
  return Math.min(seconds * 1_000, TIMEOUT_MS_MAX);
}

/** A job that no worker takes is not tried again: with RETRY, it waits as long as all its attempts would. */
function pollWaitMs(definition: ConductorTaskDef): number {
  const { timeoutPolicy, pollTimeoutSeconds, retryCount } = definition;
  const attempts = timeoutPolicy === "RETRY" ? attemptsOf(retryCount ?? RETRY_COUNT_DEFAULT) : 1;
  const retry = retryOf(definition);
  let waitMs = attempts * (pollTimeoutSeconds ?? 0) * 1_000;
  for (let failures = 1; failures < attempts; failures += 1) {
    waitMs += retryDelayMs(retry, failures, 0);
  }
  return Math.min(waitMs, TIMEOUT_MS_MAX);
}

/** The input of a task with the members of its `inputTemplate` that it lacks. Those without references also replace null. */
export function withTemplate(input: object, template: object): object {
  const defaults = Object.entries(template).filter(([name, value]) => {
    const given = memberOf(input, [name]);
    return given === undefined || (given === null && rootsIn(value).size === 0);
  });
  return { ...input, ...Object.fromEntries(defaults) };
}

/** Of the limit that a definition gives its task. */
export const LIMIT_NAME = "conductor";

/** How many tasks run at the same time, and how many start in a time. */
export function limitsOf({
  concurrentExecLimit,
  rateLimitPerFrequency,
  rateLimitFrequencyInSeconds,
}: ConductorTaskDef): readonly JobLimit[] {
  const [count, starts] = [concurrentExecLimit ?? 0, rateLimitPerFrequency ?? 0];
  if (count === 0 && starts === 0) return [];
  const perMs = (rateLimitFrequencyInSeconds || 1) * 1_000;
  return [
    {
      name: LIMIT_NAME,
      ...(count > 0 && { count }),
      ...(starts > 0 && { rate: { count: starts, perMs, isWindowed: true } }),
    },
  ];
}

/** @param retryCount attempts after the first one */
export function attemptsOf(retryCount: number): number {
  return Math.min(retryCount + 1, MAX_ATTEMPTS_MAX);
}

function retryOf({
  retryLogic,
  retryDelaySeconds,
  maxRetryDelaySeconds,
  backoffScaleFactor,
  timeoutPolicy,
}: ConductorTaskDef): RetryPolicy {
  const scale = retryLogic === "LINEAR_BACKOFF" ? backoffScaleFactor || 1 : 1;
  const baseMs = (retryDelaySeconds ?? RETRY_DELAY_SECONDS_DEFAULT) * scale * 1_000;
  const maxMs = Math.min((maxRetryDelaySeconds ?? 0) * 1_000, RETRY_MAX_MS_MAX) || RETRY_MAX_MS_MAX;
  return {
    strategy: STRATEGIES[retryLogic ?? "FIXED"],
    baseMs: Math.min(baseMs, maxMs),
    maxMs,
    jitter: "none",
    ...((timeoutPolicy ?? "TIME_OUT_WF") === "TIME_OUT_WF" && { isTimeoutFatal: true }),
  };
}
