/** Reads a configuration file: its settings by the names of their variables. */
import { readFileSync } from "node:fs";

import { parse, YAMLParseError } from "yaml";

import { AppError } from "../base/errors.ts";
import { nearestText } from "./config.ts";
import { keyOf, settingDocs } from "./settings.ts";
import { isWithoutMeaning, OtherSettings } from "./other-settings.ts";

type Environment = Readonly<Record<string, string | undefined>>;

export interface FileSettings {
  /** The value of each setting, and its key in the file. */
  readonly settings: ReadonlyMap<string, { readonly value: string; readonly key: string }>;
  /** Keys of other schedulers that have no meaning here. */
  readonly ignoredKeys: readonly string[];
}

/** For this setting the file would have to be read before. */
const NOT_IN_FILES = "BATON_CONFIG_FILE";

/**
 * Reads a file. `${NAME}` in a value is replaced by that variable, `${NAME:-text}` by the text if it is not set.
 *
 * @throws AppError invalid_config
 */
export function readConfigFile(file: string, environment: Environment): FileSettings {
  const byKey = new Map(
    settingDocs().flatMap(({ name }) => (name === NOT_IN_FILES ? [] : [[keyOf(name), name]])),
  );
  const settings = new Map<string, { readonly value: string; readonly key: string }>();
  const ignoredKeys: string[] = [];
  const others = new OtherSettings();
  const unknownKeys: string[] = [];
  const set = (name: string, key: string, value: string): void => {
    const known = settings.get(name);
    if (known !== undefined) {
      throw invalid(file, `${known.key} and ${key} are the same setting; remove one`);
    }
    settings.set(name, { value, key });
  };
  for (const [key, value] of leavesOf(contentOf(file), file)) {
    if (isOfWorker(key)) continue;
    if (isWithoutMeaning(key)) {
      ignoredKeys.push(key);
      continue;
    }
    const name = byKey.get(key);
    const expand = () => expanded(value, environment, `${file}: ${key}`);
    if (name !== undefined) set(name, key, expand());
    else if (others.knows(key)) others.add(key, expand());
    else unknownKeys.push(key);
  }
  if (unknownKeys.length > 0) {
    const known = [...byKey.keys(), ...others.keys, ...Object.keys(WORKER_KEYS)];
    const problems = unknownKeys.map(
      (key) => `${key}: unknown setting (${nearestText(key, known)})`,
    );
    throw invalid(file, problems.join(". "));
  }
  for (const { name, key, value } of others.translate()) set(name, key, value);
  return { settings, ignoredKeys };
}

/** Keys of the settings of workers, which may stand in the same file, and what they set. */
const WORKER_KEYS: Readonly<Record<string, keyof WorkerFileSettings>> = {
  worker_slots: "slots",
  "worker.max_concurrent_jobs": "slots",
  "worker.concurrency": "slots",
  worker_drain_timeout_ms: "drainTimeoutMs",
};

/** Keys that a server and its workers share. */
const LOG_LEVEL_KEYS = ["log_level", "log.level", "logging.level"];

/** Settings of a worker, as texts. */
export interface WorkerFileSettings {
  slots?: string;
  drainTimeoutMs?: string;
  logLevel?: string;
}

function isOfWorker(key: string): boolean {
  return Object.hasOwn(WORKER_KEYS, key);
}

/** Reads what a file says to workers. @throws AppError invalid_config */
export function readWorkerFile(file: string, environment: Environment): WorkerFileSettings {
  const settings: WorkerFileSettings = {};
  for (const [key, value] of leavesOf(contentOf(file), file)) {
    const name = LOG_LEVEL_KEYS.includes(key) ? "logLevel" : WORKER_KEYS[key];
    if (name !== undefined) settings[name] = expanded(value, environment, `${file}: ${key}`);
  }
  return settings;
}

function contentOf(file: string): unknown {
  try {
    // All values as they are written: 1.10 is a name, and no number.
    return parse(readFileSync(file, "utf8"), { schema: "failsafe" });
  } catch (error) {
    if (error instanceof YAMLParseError) {
      // The lines below the first show the text of the file, where secrets may stand.
      throw invalid(file, (error.message.split("\n")[0] ?? "").replace(/:$/, ""), error);
    }
    const message = error instanceof Error ? error.message : String(error);
    throw new AppError(
      "invalid_config",
      `Cannot read the configuration file ${file}: ${message}`,
      { file },
      { cause: error },
    );
  }
}

/** Every value with its key: those of maps inside of maps are joined by dots. */
function* leavesOf(
  content: unknown,
  file: string,
  prefix = "",
): Generator<readonly [key: string, value: string]> {
  if (content === null || content === "") return;
  if (typeof content !== "object" || Array.isArray(content)) {
    throw invalid(
      file,
      `expected settings such as "http_port: 8080", got ${JSON.stringify(content)}`,
    );
  }
  for (const [name, value] of Object.entries(content)) {
    const key = `${prefix}${name}`;
    if (typeof value === "string") yield [key, value];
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

function invalid(file: string, problem: string, cause?: unknown): AppError {
  return new AppError("invalid_config", `${file}: ${problem}`, { file }, { cause });
}
