/** The default scope of a job's unique key. */
import type { Defaults } from "../base/defaults.ts";

interface Keyed {
  readonly uniqueKey?: string | undefined;
  readonly uniqueScope?: string | undefined;
}

/** Adds the scope that these defaults give to a unique key. */
export function withUniqueScope<Options extends Keyed>(
  options: Options,
  defaults: Defaults,
): Options {
  return options.uniqueKey && options.uniqueScope === undefined && defaults.scopesKeysToTasks
    ? { ...options, uniqueScope: "task" }
    : options;
}
