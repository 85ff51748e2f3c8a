/** The setting `plugins`: which modules to load, and their settings. */
import { z } from "zod";

export interface PluginEntry {
  /** The name of a package, or a path. */
  readonly module: string;
  readonly settings: unknown;
}

const PLUGINS_MAX = 100;

const Name = z.string().trim().min(1);
/** A list of names, or a map from names to settings; a list may also have such maps. */
const WithSettings = z.record(Name, z.record(z.string(), z.unknown()).nullable());
const Written = z.union([WithSettings, Name, z.array(z.union([Name, WithSettings]))]);

/** Names separated by commas, or what a configuration file has, as JSON. */
export const PluginEntries = z.string().transform((text, context): readonly PluginEntry[] => {
  const written = Written.safeParse(/^\s*[[{"]/.test(text) ? jsonOf(text) : text).data;
  const entries = [written ?? []]
    .flat()
    .flatMap((item) =>
      typeof item === "string"
        ? item.split(",").map((module) => ({ module: module.trim(), settings: {} }))
        : Object.entries(item).map(([module, settings]) => ({ module, settings: settings ?? {} })),
    );
  const isValid = entries.length <= PLUGINS_MAX && entries.every(({ module }) => module !== "");
  if (written === undefined || !isValid) {
    context.addIssue(
      `must be a list of at most ${PLUGINS_MAX} packages or files, or a map from each to its settings`,
    );
  }
  return entries;
});

function jsonOf(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
