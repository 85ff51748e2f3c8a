/** How a job shall be run: options of one submission, checked before they are sent. */
import type { Alias } from "../base/option-names.ts";
import type { Debounce, JobOptions, RetryPolicy } from "../gen/options.ts";
import { JOB_OPTIONS, type RowsAt } from "./option-table.ts";
import type { Option, Place } from "./option.ts";
import { BatonError } from "../base/errors.ts";
import { shown } from "../base/shown.ts";
import type {
  Debounce as WireDebounce,
  RetryPolicy as WireRetryPolicy,
} from "../gen/baton/v1/job.ts";
import { refuseTransaction } from "../outbox/misplaced.ts";
import { readOptions, toDate } from "../time/time-options.ts";
import { checkText, OPTION_KINDS } from "../transport/check-message.ts";

/** The job options that can be set at a {@link Place}, such as a task or a schedule. */
export type OptionsAt<At extends Place> = Pick<
  JobOptions,
  WithAliases<keyof RowsAt<At>> & keyof JobOptions
>;
type WithAliases<Name> = Name | Alias<Name>;

/** Absent options come from the task's definition, then from the server's defaults. */
export interface EnqueueOptions extends JobOptions {
  /** Only `client.enqueue` takes a transaction, and then returns an outbox handle instead of a job handle. */
  readonly tx?: never;
}

/** The options for all jobs of a bulk, or a function that returns the options for each job. */
export type BulkOptions<Input> = EnqueueOptions | ((input: Input, index: number) => EnqueueOptions);

/** Checked options, with durations as milliseconds and `runAt` as a `Date`. */
export type ReadEnqueueOptions = EnqueueOptions & { readonly runAt?: Date | undefined };

/**
 * Checks names and kinds of options; ranges are the server's to check.
 *
 * @throws BatonError invalid_argument: an unknown option or a value of the wrong kind
 */
export function readEnqueueOptions(given: EnqueueOptions): ReadEnqueueOptions {
  refuseTransaction("this call", given);
  const read = readOptions(given, NAMES);
  const retry = readRetryPolicy(read.retry);
  const options =
    lacksRunAt(read) && retry === read.retry
      ? read
      : { ...read, runAt: toDate("option runAt", read.runAt), retry };
  for (const [name, value] of Object.entries(options)) {
    const kind = KIND_BY_NAME.get(name);
    if (kind !== undefined && value !== undefined && !kind.accepts(value)) {
      throw new BatonError(
        "invalid_argument",
        `option ${name} must be ${kind.expected}, got ${shown(value)}`,
        { option: name },
      );
    }
  }
  // The scope is always written out, because an outbox entry without one means `namespace`: see `jobOfEntry`.
  return options.uniqueKey && options.uniqueScope === undefined
    ? { ...options, uniqueScope: JOB_OPTIONS.uniqueScope.default }
    : options;
}

function lacksRunAt(options: EnqueueOptions): options is ReadEnqueueOptions {
  return options.runAt === undefined;
}

const RETRY_NAMES = Object.keys(JOB_OPTIONS.retry.fields);

/** Converts the policy's durations to milliseconds. @throws BatonError invalid_argument: a text that is no duration */
export function readRetryPolicy(retry: RetryPolicy | undefined): RetryPolicy | undefined {
  return typeof retry === "object" && retry !== null ? readOptions(retry, RETRY_NAMES) : retry;
}

/** A retry policy as a message. @throws BatonError invalid_argument: a delay that is no integer */
export function toWireRetryPolicy(retry: RetryPolicy | undefined): WireRetryPolicy | undefined {
  if (retry === undefined) return undefined;
  for (const name of ["baseMs", "maxMs"] as const) {
    const value = retry[name];
    if (value !== undefined && !Number.isSafeInteger(value)) {
      throw new BatonError(
        "invalid_argument",
        `retry.${name} must be an integer of milliseconds, got ${shown(value)}`,
        { option: `retry.${name}` },
      );
    }
  }
  return {
    strategy: retry.strategy ?? "",
    baseMs: retry.baseMs,
    maxMs: retry.maxMs,
    jitter: retry.jitter ?? "",
  };
}

/** @throws BatonError invalid_argument */
export function toWireDebounce(given: Debounce | undefined): WireDebounce | undefined {
  if (given === undefined) return undefined;
  const { key, delayMs, maxDelayMs } = readOptions(given, DEBOUNCE_NAMES);
  checkText("debounce.key", key);
  if (delayMs !== undefined && [delayMs, maxDelayMs ?? 0].every(Number.isSafeInteger))
    return { key, delayMs, maxDelayMs };
  const message = `debounce must have a delay, and durations such as "5s" or milliseconds, got ${shown(given)}`;
  throw new BatonError("invalid_argument", message, { option: "debounce" });
}

const NAMES = Object.keys(JOB_OPTIONS);
const DEBOUNCE_NAMES = Object.keys(JOB_OPTIONS.debounce.fields);
const KIND_BY_NAME = new Map(
  Object.entries<Option>(JOB_OPTIONS).map(([name, { kind }]) => [name, OPTION_KINDS[kind]]),
);
