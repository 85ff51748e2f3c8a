/** Settings that may change while a worker runs: options of its command win over its configuration file. */
import { reasonOf } from "../../base/error-reason.ts";
import { AppError } from "../../base/errors.ts";
import type { Entry } from "../../config/other-keys.ts";
import { readWorkerEntries } from "../../config/worker-file.ts";
import { parseDuration, parseInteger } from "../input/option-values.ts";

export interface WorkerSettings {
  /** Absent: the default of the SDK. */
  readonly slots: number | undefined;
  /** Absent: running jobs may take as long as they want. */
  readonly drainTimeoutMs: number | undefined;
  readonly logLevel: string;
}

export const SLOTS_MAX = 10_000;
export const LOG_LEVELS = ["trace", "debug", "info", "warn", "error", "silent"];

/** @throws AppError invalid_config */
export function readWorkerSettings(given: Partial<WorkerSettings>): WorkerSettings {
  const entries = readWorkerEntries(process.env);
  return {
    slots: given.slots ?? read(entries.slots, parseInteger(1, SLOTS_MAX)),
    drainTimeoutMs: given.drainTimeoutMs ?? read(entries.drainTimeoutMs, parseDuration),
    logLevel: given.logLevel ?? read(entries.logLevel, parseLogLevel) ?? "info",
  };
}

/** The labels of a worker: those of its options, and `host` from the key `worker.host`. */
export function workerLabels(
  given: Readonly<Record<string, string>> | undefined,
): Readonly<Record<string, string>> | undefined {
  const host = readWorkerEntries(process.env).host?.read();
  return host ? { host, ...given } : given;
}

function read<Value>(entry: Entry | undefined, parse: (text: string) => Value): Value | undefined {
  const text = entry?.read();
  if (entry === undefined || !text) return undefined;
  try {
    return parse(text);
  } catch (error) {
    const reason = reasonOf(error);
    throw new AppError("invalid_config", `${entry.from}: ${reason}`, {}, { cause: error });
  }
}

function parseLogLevel(text: string): string {
  if (LOG_LEVELS.includes(text)) return text;
  throw new Error(`expected ${LOG_LEVELS.join(", ")}, got ${JSON.stringify(text)}`);
}
