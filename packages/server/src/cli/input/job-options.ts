/** How a job shall be run: options of `baton submit`, and the members of one line of its file. */
import type { EnqueueOptions, RetryPolicy } from "@baton/sdk";
import { Option, type Command } from "commander";

import { usageError } from "../failure.ts";
import {
  parseDuration,
  parseInstant,
  parseInteger,
  parseList,
  parseWantedLabel,
} from "./option-values.ts";

export const STRATEGIES = ["fixed", "linear", "exponential"] as const;
export const JITTERS = ["full", "none"] as const;
export const ON_CONFLICT = ["return_existing", "reject"] as const;

/** Options of {@link withJobOptions}. */
export interface JobFlags {
  readonly queue?: string;
  readonly priority?: number;
  readonly delayMs?: number;
  readonly runAt?: Date;
  readonly maxAttempts?: number;
  readonly retryStrategy?: (typeof STRATEGIES)[number];
  readonly retryBaseMs?: number;
  readonly retryMaxMs?: number;
  readonly retryJitter?: (typeof JITTERS)[number];
  readonly attemptTimeoutMs?: number;
  readonly queueTimeoutMs?: number;
  readonly deadlineMs?: number;
  readonly heartbeatTimeoutMs?: number;
  readonly cancelGraceMs?: number;
  readonly tags?: readonly string[];
  readonly idempotencyKey?: string;
  readonly uniqueKey?: string;
  readonly onConflict?: (typeof ON_CONFLICT)[number];
  readonly debounceKey?: string;
  readonly debounceDelayMs?: number;
  readonly debounceMaxDelayMs?: number;
  readonly inputContentType?: string;
  readonly requires?: Readonly<Record<string, string>>;
  readonly prefers?: Readonly<Record<string, string>>;
  readonly slots?: number;
}

const GROUP = "Job options (durations: milliseconds, or with a unit such as 90s, 15m, 2h):";
const PRIORITY_MAX = 100;
const MAX_ATTEMPTS_MAX = 1_000;
const WORKER_SLOTS_MAX = 10_000;

/** Options of a single job that make no sense for jobs that run again and again. */
const ONCE_ONLY: ReadonlySet<string> = new Set([
  ...["delayMs", "runAt", "idempotencyKey", "uniqueKey", "onConflict", "inputContentType"],
  ...["debounceKey", "debounceDelayMs", "debounceMaxDelayMs"],
]);

/** Adds one option for each option of a job. */
export function withJobOptions(command: Command): Command {
  for (const option of jobOptions()) command.addOption(option.helpGroup(GROUP));
  return command;
}

/** The same without those of a single job. */
export function withScheduledJobOptions(command: Command): Command {
  const options = jobOptions().filter((option) => !ONCE_ONLY.has(option.attributeName()));
  for (const option of options) command.addOption(option.helpGroup(GROUP));
  return command;
}

function jobOptions(): readonly Option[] {
  return [
    new Option("--queue <name>", 'queue of the job (default: "default")'),
    new Option(
      "--priority <n>",
      `${-PRIORITY_MAX} to ${PRIORITY_MAX}, higher first (default: 0)`,
    ).argParser(parseInteger(-PRIORITY_MAX, PRIORITY_MAX)),
    durationOption("--delay-ms <duration>", "start after this delay").conflicts("runAt"),
    new Option(
      "--run-at <instant>",
      "start at this time, for example 2026-11-22T14:00:00Z",
    ).argParser(parseInstant),
    new Option(
      "--max-attempts <n>",
      `the job is dead after this number of failed attempts, 1 to ${MAX_ATTEMPTS_MAX} (default: the task's, or 3)`,
    ).argParser(parseInteger(1, MAX_ATTEMPTS_MAX)),
    new Option("--retry-strategy <name>", "backoff strategy").choices(STRATEGIES),
    durationOption("--retry-base-ms <duration>", "first delay between attempts (default: 1s)"),
    durationOption("--retry-max-ms <duration>", "longest delay between attempts (default: 1h)"),
    new Option(
      "--retry-jitter <name>",
      "full picks a random delay between 0 and the computed one",
    ).choices(JITTERS),
    durationOption(
      "--attempt-timeout-ms <duration>",
      "timeout of one attempt; 0 means none (default: 1h)",
    ),
    durationOption(
      "--queue-timeout-ms <duration>",
      "timeout from when the job is due until its first attempt starts",
    ),
    durationOption("--deadline-ms <duration>", "deadline of the whole job, retries included"),
    durationOption(
      "--heartbeat-timeout-ms <duration>",
      "longest time between two progress reports or heartbeats of the handler",
    ),
    durationOption(
      "--cancel-grace-ms <duration>",
      "grace period for a handler to stop after it is aborted (default: 10s)",
    ),
    new Option(
      "--requires <label=value>",
      "only workers with this label run the job, or with this version: version>=2.1; can be given several times",
    ).argParser(parseWantedLabel),
    new Option(
      "--prefers <label=value>",
      "workers with this label get the job first; can be given several times",
    ).argParser(parseWantedLabel),
    new Option(
      "--slots <n>",
      "slots of its worker that the job takes while it runs (default: 1)",
    ).argParser(parseInteger(1, WORKER_SLOTS_MAX)),
    new Option("--tags <tags>", "up to 16 tags, separated by commas").argParser(parseList),
    new Option(
      "--idempotency-key <key>",
      "submitting the same job with the same key again returns the first job",
    ),
    new Option("--unique-key <key>", "only one unfinished job can have this key"),
    new Option(
      "--on-conflict <what>",
      "if another unfinished job has the unique key (default: return_existing)",
    ).choices(ON_CONFLICT),
    ...debounceOptions(),
    new Option("--input-content-type <type>", "send the input as bytes of this type, not as JSON"),
  ];
}

/** The job options that the command line says. */
export function enqueueOptionsOf(flags: JobFlags): EnqueueOptions {
  return {
    queue: flags.queue,
    priority: flags.priority,
    delayMs: flags.delayMs,
    runAt: flags.runAt,
    maxAttempts: flags.maxAttempts,
    retry: retryOf(flags),
    attemptTimeoutMs: flags.attemptTimeoutMs,
    queueTimeoutMs: flags.queueTimeoutMs,
    deadlineMs: flags.deadlineMs,
    heartbeatTimeoutMs: flags.heartbeatTimeoutMs,
    cancelGraceMs: flags.cancelGraceMs,
    tags: flags.tags,
    idempotencyKey: flags.idempotencyKey,
    uniqueKey: flags.uniqueKey,
    onConflict: flags.onConflict,
    debounce: debounceOf(flags),
    inputContentType: flags.inputContentType,
    requires: flags.requires,
    prefers: flags.prefers,
    slots: flags.slots,
  };
}

export function debounceOptions(): readonly Option[] {
  return [
    new Option(
      "--debounce-key <key>",
      "replace and postpone the job or run that still waits with this key",
    ),
    durationOption(
      "--debounce-delay-ms <duration>",
      "start this long after the last call with the debounce key",
    ),
    durationOption(
      "--debounce-max-delay-ms <duration>",
      "start at most this long after the first call with the debounce key",
    ),
  ];
}

export type DebounceFlags = Pick<
  JobFlags,
  "debounceKey" | "debounceDelayMs" | "debounceMaxDelayMs"
>;

export function debounceOf(flags: DebounceFlags): EnqueueOptions["debounce"] {
  const { debounceKey: key, debounceDelayMs: delayMs, debounceMaxDelayMs: maxDelayMs } = flags;
  if ((key ?? delayMs ?? maxDelayMs) === undefined) return undefined;
  if (key !== undefined && delayMs !== undefined) return { key, delayMs, maxDelayMs };
  throw usageError("Debouncing needs both --debounce-key and --debounce-delay-ms.");
}

function retryOf(flags: JobFlags): RetryPolicy | undefined {
  const retry = {
    strategy: flags.retryStrategy,
    baseMs: flags.retryBaseMs,
    maxMs: flags.retryMaxMs,
    jitter: flags.retryJitter,
  };
  return Object.values(retry).some((value) => value !== undefined) ? retry : undefined;
}

function durationOption(flags: string, description: string): Option {
  return new Option(flags, description).argParser(parseDuration);
}
