import type { StandardSchemaV1 } from "@standard-schema/spec";

import { BatonError } from "../base/errors.ts";
import { stderrLogger, type WorkerLogger } from "../base/logger.ts";
import { checkOptionNames, optionNames } from "../base/option-names.ts";
import { isStandardSchema } from "../base/schema.ts";
import { shown } from "../base/shown.ts";
import { checkExtensions, PART_NAME, PART_NAME_RULE } from "./check-extensions.ts";
import type { Extensions } from "./extensions.ts";
import { readFields } from "./read-fields.ts";

export interface PluginOptions<Settings> {
  /** 1 to 63 letters, digits, dashes or underscores, a letter first. */
  readonly name: string;
  readonly description?: string | undefined;
  /** Any Standard Schema v1 validator. @default the plugin takes no settings */
  readonly settings?: StandardSchemaV1<unknown, Settings> | undefined;
  /** How long a server waits for each call of the plugin, 100 to 20,000. @default 10,000 */
  readonly timeoutMs?: number | undefined;
  /** Called once in each server, each worker and `baton plugins`. Open connections on first use, not here. */
  readonly setup: (context: PluginContext<Settings>) => Extensions | Promise<Extensions>;
}

export interface PluginContext<Settings> {
  readonly settings: Settings;
  readonly logger: WorkerLogger;
}

/** Marks plugins, so that they are known even across two copies of this package. */
const PLUGIN: unique symbol = Symbol.for("@baton/sdk plugin");

export interface Plugin {
  readonly name: string;
  readonly description: string | undefined;
  readonly timeoutMs: number;
  /**
   * Checks the settings, calls `setup` and checks its result. For tests, and for workers made by `createWorker`.
   *
   * @throws BatonError invalid_argument; what `setup` throws
   */
  start(settings?: unknown, logger?: WorkerLogger): Promise<Extensions>;
  readonly [PLUGIN]: true;
}

const TIMEOUT_MS_DEFAULT = 10_000;
const TIMEOUT_MS_MIN = 100;
/** A plugin's channel must finish sending a notification before its lease expires, or another server would send it too. */
const TIMEOUT_MS_MAX = 20_000;

const OPTION_NAMES = optionNames<PluginOptions<unknown>>({
  name: true,
  description: true,
  settings: true,
  timeoutMs: true,
  setup: true,
});

/**
 * Defines a plugin. Make it the default export of a file or package, and name that in the setting `plugins`.
 *
 * @throws BatonError invalid_argument
 * @see docs/plugins.md
 */
export function definePlugin<Settings = undefined>(options: PluginOptions<Settings>): Plugin;
export function definePlugin(options: PluginOptions<unknown>): Plugin {
  checkOptionNames(options, OPTION_NAMES);
  const { name, description, settings: schema, timeoutMs = TIMEOUT_MS_DEFAULT, setup } = options;
  const refuse = (option: string, expected: string, value: unknown): never => {
    const message = `${option} of a plugin must be ${expected}, got ${shown(value)}`;
    throw new BatonError("invalid_argument", message, { option });
  };
  if (typeof name !== "string" || !PART_NAME.test(name)) refuse("name", PART_NAME_RULE, name);
  if (typeof setup !== "function") refuse("setup", "a function", setup);
  if (schema !== undefined && !isStandardSchema(schema))
    refuse("settings", "a Standard Schema (zod 4, valibot, arktype …)", schema);
  if (!Number.isInteger(timeoutMs) || timeoutMs < TIMEOUT_MS_MIN || timeoutMs > TIMEOUT_MS_MAX)
    refuse("timeoutMs", `an integer from ${TIMEOUT_MS_MIN} to ${TIMEOUT_MS_MAX}`, timeoutMs);
  return {
    name,
    description,
    timeoutMs,
    start: async (given = {}, logger = stderrLogger) => {
      const extensions = await setup({ settings: await settingsOf(schema, given), logger });
      checkExtensions(extensions);
      return extensions;
    },
    [PLUGIN]: true,
  };
}

/** Tells whether a value was made by {@link definePlugin}. */
export function isPlugin(value: unknown): value is Plugin {
  return typeof value === "object" && value !== null && PLUGIN in value;
}

async function settingsOf(schema: StandardSchemaV1 | undefined, given: unknown): Promise<unknown> {
  const result = (await schema?.["~standard"].validate(given)) ?? { value: undefined };
  // This also reports the unknown keys that the validator has dropped. A misspelt optional setting would otherwise be ignored.
  const { value, problems } = readFields(schema, given, result);
  if (problems.length === 0) return value;
  const texts = problems.map(
    ({ path, message }) => `${["settings", ...path].join(".")}: ${message}`,
  );
  throw new BatonError("invalid_argument", texts.join("; "));
}
