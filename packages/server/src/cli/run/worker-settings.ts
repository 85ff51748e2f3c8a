/** Settings that may change while a worker runs: options of its command win over its configuration file. */
import { AppError } from "../../base/errors.ts";
import { readWorkerFile } from "../../config/config-file.ts";
import { configFileOf } from "../../config/load-config.ts";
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
  const file = configFileOf(process.env);
  const settings = file === undefined ? {} : readWorkerFile(file, process.env);
  const read = <Value>(what: string, text: string | undefined, parse: (text: string) => Value) => {
    if (text === undefined || text === "") return undefined;
    try {
      return parse(text);
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      const problem = `${file}: the ${what} of workers: ${reason}`;
      throw new AppError("invalid_config", problem, { file }, { cause: error });
    }
  };
  return {
    slots: given.slots ?? read("slots", settings.slots, parseInteger(1, SLOTS_MAX)),
    drainTimeoutMs:
      given.drainTimeoutMs ?? read("drain timeout", settings.drainTimeoutMs, parseDuration),
    logLevel: given.logLevel ?? read("log level", settings.logLevel, parseLogLevel) ?? "info",
  };
}

function parseLogLevel(text: string): string {
  if (LOG_LEVELS.includes(text)) return text;
  throw new Error(`expected ${LOG_LEVELS.join(", ")}, got ${JSON.stringify(text)}`);
}
