/** Reads a configuration file. */
import { readFileSync } from "node:fs";

import { reasonOf } from "../base/error-reason.ts";
import { AppError } from "../base/errors.ts";
import { isJsonObject } from "../base/json/exact-json.ts";
import { nearestText } from "./config.ts";
import { problemText, readSettingsFile } from "./definition-file.ts";
import { OTHER_GROUPS, OTHER_KEYS, type Entry, type Environment } from "./other-keys.ts";
import { keyOf, settingDocs } from "./settings.ts";

export interface FileSettings {
  /** By Baton's own keys, of servers and workers. */
  readonly own: ReadonlyMap<string, Entry>;
  /** By the keys of other schedulers, known or not. Empty values are left out. */
  readonly others: ReadonlyMap<string, Entry>;
  /** Keys of other schedulers that the file has, also with an empty value. */
  readonly otherKeys: ReadonlySet<string>;
  /** What a server refuses, as messages. */
  readonly unknown: readonly string[];
  readonly warnings: readonly string[];
}

const OWN_KEYS: readonly string[] = [
  // BATON_CONFIG_FILE selects the file, so the file cannot set it.
  ...settingDocs().flatMap(({ name }) => (name === "BATON_CONFIG_FILE" ? [] : keyOf(name))),
  "worker_slots",
  "worker_drain_timeout_ms",
];

/**
 * Reads a file. `${NAME}` in a value is replaced by that variable, `${NAME:-text}` by the text if it is not set.
 *
 * @throws AppError invalid_config
 */
export function readConfigFile(file: string, environment: Environment): FileSettings {
  const bytes = bytesOf(file);
  const content = readSettingsFile(file, bytes, { isAllText: true });
  const leaves = [...leavesOf(content.value, file)];
  // Settings of plugins keep their structure, and have the types of YAML.
  const typed = leaves.some(([key]) => key === PLUGINS)
    ? readSettingsFile(file, bytes, { acceptsAmbiguities: true })
    : undefined;
  const otherKeys = new Set(
    leaves.map(([key]) => key.toLowerCase()).filter((key) => OTHER_KEYS.has(key)),
  );
  // Among Baton's own keys, an unknown one is a mistake. Another scheduler's file may have any.
  const isForeign = otherKeys.size > 0 && !leaves.some(([key]) => OWN_KEYS.includes(key));
  const own = new Map<string, Entry>();
  const others = new Map<string, Entry>();
  const unknown: string[] = [];
  for (const [key, text] of leaves) {
    const expand = (one: string): string => expanded(one, environment, `${file}: ${key}`);
    const read = (): string => (key === PLUGINS ? pluginsOf(typed?.value, expand) : expand(text));
    const { line } = content.placeOf(key);
    const entry = { key, from: `${key} in ${file}`, line, isOfFile: true, read };
    const lower = key.toLowerCase();
    // `cluster:` without keys is an empty group.
    const isInOtherGroup = OTHER_GROUPS.some(
      (group) => lower.startsWith(`${group}.`) || (lower === group && text === ""),
    );
    if (OWN_KEYS.includes(key)) own.set(key, entry);
    else if (!isForeign && !isInOtherGroup) {
      unknown.push(
        `line ${line}: ${key}: unknown setting (${nearestText(key, [...OWN_KEYS, ...OTHER_KEYS])})`,
      );
    } else if (others.has(lower)) throw invalid(file, `${key} is there twice; remove one`);
    else if (!["", "~", "null"].includes(text)) others.set(lower, entry);
  }
  const above = (line: number): string | undefined =>
    leaves.findLast(([key]) => content.placeOf(key).line <= line)?.[0];
  const changed = typed?.ambiguities.find(({ line }) => above(line) === PLUGINS);
  if (changed !== undefined)
    throw invalid(file, `line ${changed.line}: YAML changes this value; put it in quotes`);
  const warnings = [
    ...content.warnings,
    // Without the value, which may be a secret.
    ...(typed?.warnings ?? [])
      .filter(({ line }) => above(line) === PLUGINS)
      .map((warning) => ({ ...warning, message: "YAML changes this value; put it in quotes" })),
  ];
  return { own, others, otherKeys, unknown, warnings: [...new Set(warnings.map(problemText))] };
}

const PLUGINS = "plugins";

/** As JSON. */
function pluginsOf(content: unknown, expand: (text: string) => string): string {
  const plugins = isJsonObject(content) ? content[PLUGINS] : undefined;
  return JSON.stringify(plugins ?? [], (_name, value: unknown) =>
    typeof value === "string" ? expand(value) : value,
  );
}

function bytesOf(file: string): Buffer {
  try {
    return readFileSync(file);
  } catch (cause) {
    const message = `Cannot read the configuration file ${file}: ${reasonOf(cause)}`;
    throw new AppError("invalid_config", message, { file }, { cause });
  }
}

/** Every value with its key: those of maps inside of maps are joined by dots. */
function* leavesOf(
  content: unknown,
  file: string,
  prefix = "",
): Generator<readonly [key: string, value: string]> {
  if (content === null || content === "") return;
  if (typeof content !== "object" || (Array.isArray(content) && prefix === "")) {
    throw invalid(
      file,
      `expected settings such as "http_port: 8080", got ${JSON.stringify(content)}`,
    );
  }
  for (const [name, value] of Object.entries(content)) {
    const key = `${prefix}${name}`;
    if (key === PLUGINS) yield [key, ""];
    else if (typeof value === "string") yield [key, value];
    else if (isTextList(value)) yield [key, value.join(",")];
    else yield* leavesOf(value, file, `${key}.`);
  }
}

function isTextList(value: unknown): value is readonly string[] {
  return Array.isArray(value) && value.every((item) => typeof item === "string");
}

function expanded(text: string, environment: Environment, place: string): string {
  return text.replaceAll(
    /(\$?)\$\{(\w+)(?::-([^}]*))?\}/g,
    (whole, escape: string, name: string, otherwise: string | undefined) => {
      if (escape !== "") return whole.slice(1);
      const value = environment[name] || otherwise;
      if (value !== undefined) return value;
      throw new AppError(
        "invalid_config",
        `${place}: the variable ${name} is not set. Set it, or write \${${name}:-} if it may be absent.`,
        { variable: name },
      );
    },
  );
}

function invalid(file: string, problem: string): AppError {
  return new AppError("invalid_config", `${file}: ${problem}`, { file });
}
