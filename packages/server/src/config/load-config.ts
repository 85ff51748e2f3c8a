/** Puts the settings of a server together: from options, variables, a file and defaults, in this order. */
import { AppError } from "../base/errors.ts";
import { nearestName } from "../base/nearest-name.ts";
import { readSources } from "./config-sources.ts";
import { isServiceVariable, readConfig, type Config } from "./config.ts";
import { OTHER_KEYS, variableEntry, type Entry, type Environment } from "./other-keys.ts";
import { COMPATIBILITY_KEYS, translateOthers, type SettingSink } from "./other-settings.ts";
import { OtherValues } from "./other-values.ts";
import { keyOf, settingDocs } from "./settings.ts";
import { OTHER_WORKER_KEYS } from "./worker-file.ts";

/** A value with the place that it comes from. */
interface Given {
  readonly value: string;
  readonly from: string;
}

export interface LoadOptions {
  /** Settings given as options of the command, by the names of their variables. */
  readonly options?: Readonly<Record<string, string>>;
  readonly environment: Environment;
  /** Where to look for a file that is not named. @default the current directory */
  readonly directory?: string;
}

/** Settings and how they came about. */
export interface LoadedConfig {
  readonly config: Config;
  /** Of every setting that is not at its default. */
  readonly given: ReadonlyMap<string, Given>;
  /** The same for what `config.compatibility` comes from, by key. */
  readonly givenOthers: ReadonlyMap<string, Given>;
  /** Absent: no file was read. */
  readonly file: string | undefined;
  readonly warnings: readonly string[];
}

/** Settings that do nothing without access control. */
const OF_ACCESS = /^BATON_(ADMIN_KEY|POLICY_FILE|JWT_|OIDC_)/;

/** @throws AppError invalid_config that names each wrong setting and where it stands */
export function loadConfig({ options = {}, environment, directory }: LoadOptions): LoadedConfig {
  const chosen = Object.entries(options).filter(([, value]) => value !== "");
  const sources = readSources({ ...environment, ...Object.fromEntries(chosen) }, directory);
  const { file } = sources;
  if (sources.unknown.length > 0) {
    throw new AppError("invalid_config", `${file}: ${sources.unknown.join(". ")}`, { file });
  }
  const settings = new GivenSettings(file);
  for (const [name, value] of chosen) {
    const key = `--${optionOf(name)}`;
    settings.put(name, { key, from: `option ${key}`, isOfFile: false, read: () => value });
  }
  const putVariable = (name: string, variable: string): void => {
    const value = environment[variable];
    if (value && !isServiceVariable(variable, value)) {
      settings.put(name, variableEntry(variable, environment));
    }
  };
  for (const { name } of settingDocs()) {
    putVariable(name, name);
    const entry = sources.own.get(keyOf(name));
    if (entry !== undefined) settings.put(name, entry);
  }
  putVariable("BATON_PROFILE", "CONDUCTOR_PROFILE");
  if (file === environment["CONFIG_PATH"]) putVariable("BATON_CONFIG_FILE", "CONFIG_PATH");
  const others = new OtherValues(sources.others);
  const compatibility = translateOthers(others, settings);
  const { given, unreadable } = settings.readAll();
  if (environment["CONDUCTOR_PROFILE"] && !given.has("BATON_METRICS_PREFIX")) {
    const from = "variable CONDUCTOR_PROFILE";
    given.set("BATON_METRICS_PREFIX", { value: "conductor", from });
    // Baton's Grafana dashboard and alerts need its own names too. The start scripts set the extra prefix `conductor`.
    if ((given.get("BATON_METRICS_EXTRA_PREFIX")?.value ?? "conductor") === "conductor")
      given.set("BATON_METRICS_EXTRA_PREFIX", { value: "baton", from });
  }
  const config = configOf(given, environment, others.peek("scheduler.host"), settings);
  if (config.access !== undefined && unreadable.size > 0) throw [...unreadable.values()][0];
  const ofAccess = [...given.keys(), ...unreadable.keys()]
    .filter((name) => OF_ACCESS.test(name))
    .map((name) => settings.keyOf(name));
  if ((compatibility.decisionLog ?? "off") !== "off") ofAccess.push("log.audit_output");
  const warnings = [
    ...sources.warnings,
    ...settings.warnings,
    ...unusedWarnings(others),
    ...listed(
      "These settings have no effect, because access control is off (BATON_ACCESS)",
      config.access === undefined ? ofAccess : [],
    ),
  ];
  const givenOthers = new Map(
    [...sources.others]
      .filter(([key]) => COMPATIBILITY_KEYS.includes(key) && others.isTaken(key))
      .map(([key, { read, from }]) => [key, { value: read(), from }]),
  );
  return { config: { ...config, compatibility }, given, givenOthers, file, warnings };
}

/** The option of a setting, without its dashes. */
export function optionOf(name: string): string {
  return keyOf(name).replaceAll("_", "-");
}

/** Of several entries for a setting, the first that is not from the file counts. */
class GivenSettings implements SettingSink {
  readonly warnings: string[] = [];
  readonly #file: string | undefined;
  readonly #entries = new Map<string, Entry>();

  constructor(file: string | undefined) {
    this.#file = file;
  }

  put(name: string, entry: Entry): void {
    const known = this.#entries.get(name);
    if (known?.isOfFile === true && entry.isOfFile) {
      const message = `${this.#file}: ${known.key} and ${entry.key} are the same setting; remove one`;
      throw new AppError("invalid_config", message, { file: this.#file });
    }
    if (known === undefined || known.isOfFile) this.#entries.set(name, entry);
  }

  textOf(name: string): string | undefined {
    return this.#entries.get(name)?.read() || undefined;
  }

  lineOf(name: string): number | undefined {
    return this.#entries.get(name)?.line;
  }

  keyOf(name: string): string {
    return this.#entries.get(name)?.key ?? name;
  }

  warn(message: string): void {
    this.warnings.push(message);
  }

  /** Access settings that name an unset variable are returned as `unreadable`, because they are an error only if access control is on. */
  readAll(): { given: Map<string, Given>; unreadable: ReadonlyMap<string, unknown> } {
    const given = new Map<string, Given>();
    const unreadable = new Map<string, unknown>();
    for (const [name, { read, from }] of this.#entries) {
      try {
        const value = read();
        if (value !== "") given.set(name, { value, from });
      } catch (error) {
        if (!OF_ACCESS.test(name)) throw error;
        unreadable.set(name, error);
      }
    }
    return { given, unreadable };
  }
}

/**
 * @param address the key `scheduler.host`. distributed-orchestrator's files set it to 0.0.0.0 without access control, which Baton refuses.
 *   The host is then removed from `given`, so that the server starts on loopback with a warning
 */
function configOf(
  given: Map<string, Given>,
  environment: Environment,
  address: Entry | undefined,
  sink: GivenSettings,
): Config {
  const read = (): Config => {
    const values = Object.fromEntries([...given].map(([name, { value }]) => [name, value]));
    return readConfig({ ...environment, ...values }, (name) => {
      const from = given.get(name)?.from ?? name;
      const line = sink.lineOf(name);
      if (line !== undefined) return `${from}, line ${line}`;
      return from.startsWith("option ") ? name : from.replace(/^variable /, "");
    });
  };
  try {
    return read();
  } catch (error) {
    const host = error instanceof AppError ? error.details["host"] : undefined;
    const isAny = host === "0.0.0.0" || host === "::";
    if (!isAny || address === undefined || given.get("BATON_HOST")?.from !== address.from) {
      throw error;
    }
    sink.warn(
      `${address.from} names all addresses, but access control is off: the server listens on 127.0.0.1 only. ` +
        "Set BATON_ACCESS=on, or BATON_ALLOW_UNAUTHENTICATED=true in a private network.",
    );
    given.delete("BATON_HOST");
    return read();
  }
}

function unusedWarnings({ untaken }: OtherValues): readonly string[] {
  const namesOf = (isSecurity: boolean): readonly string[] =>
    untaken.flatMap(([key, entry]) => {
      if (OTHER_WORKER_KEYS.includes(key) || key.startsWith("security.") !== isSecurity) return [];
      const nearest = OTHER_KEYS.has(key) ? undefined : nearestName(key, [...OTHER_KEYS]);
      return nearest === undefined ? entry.key : `${entry.key} (did you mean ${nearest}?)`;
    });
  return [
    ...listed("These settings have no meaning for Baton and are ignored", namesOf(false)),
    ...listed("These security settings have no effect", namesOf(true)),
  ];
}

function listed(head: string, names: readonly string[]): readonly string[] {
  return names.length === 0 ? [] : [`${head}: ${names.join(", ")}.`];
}
