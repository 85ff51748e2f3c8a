/** What the configuration file, and the variables of other schedulers, say to workers. */
import { AppError } from "../base/errors.ts";
import { readSources } from "./config-sources.ts";
import { variableEntry, type Entry, type Environment } from "./other-keys.ts";
import { logLevelOf } from "./other-settings.ts";
import { PluginEntries, type PluginEntry } from "./plugin-entries.ts";

/** The keys of each setting. */
const KEYS = {
  slots: ["worker_slots", "worker.max_concurrent_jobs", "worker.concurrency"],
  drainTimeoutMs: ["worker_drain_timeout_ms"],
  logLevel: ["log_level", "log.level", "logging.level"],
  host: ["worker.host"],
} as const;

/** Keys of other schedulers that only workers use. */
export const OTHER_WORKER_KEYS: readonly string[] = [...KEYS.slots, ...KEYS.host];

export type WorkerEntries = Readonly<Record<keyof typeof KEYS, Entry | undefined>>;

/** @throws AppError invalid_config */
export function readWorkerEntries(environment: Environment, directory?: string): WorkerEntries {
  const { own, others } = readSources(environment, directory);
  const entryOf = (keys: readonly string[]): Entry | undefined => {
    const entries = keys.flatMap((key) => own.get(key) ?? others.get(key) ?? []);
    return entries.find(({ isOfFile }) => !isOfFile) ?? entries[0];
  };
  const level = entryOf(KEYS.logLevel);
  return {
    slots: entryOf(KEYS.slots),
    drainTimeoutMs: entryOf(KEYS.drainTimeoutMs),
    logLevel: level && { ...level, read: () => logLevelOf(level.read()) },
    host: entryOf(KEYS.host),
  };
}

/** The plugins of a worker are named like those of a server. @throws AppError invalid_config */
export function readWorkerPlugins(environment: Environment): readonly PluginEntry[] {
  const entry = environment["BATON_PLUGINS"]
    ? variableEntry("BATON_PLUGINS", environment)
    : readSources(environment, undefined).own.get("plugins");
  const { data, error } = PluginEntries.safeParse(entry?.read() ?? "[]");
  if (data !== undefined) return data;
  throw new AppError("invalid_config", `${entry?.from} ${error?.issues[0]?.message}.`);
}
