/** Finds the configuration file, and reads it together with the variables of other schedulers. */
import { existsSync, readFileSync } from "node:fs";
import path from "node:path";

import { readConfigFile, type FileSettings } from "./config-file.ts";
import { withOtherVariables, type Entry, type Environment } from "./other-keys.ts";
import { PROFILES, type Profile } from "./settings.ts";

export interface ConfigSources extends Pick<FileSettings, "own" | "unknown"> {
  /** Absent: no file was read. */
  readonly file: string | undefined;
  /** By the keys of other schedulers, from the file and from variables. */
  readonly others: ReadonlyMap<string, Entry>;
  readonly warnings: readonly string[];
}

const NO_FILE: FileSettings = {
  own: new Map(),
  others: new Map(),
  otherKeys: new Set(),
  unknown: [],
  warnings: [],
};

/** Where the other schedulers keep their files. */
const OTHER_FILES = {
  development: "config/dev.yaml",
  staging: "config/staging.yaml",
  production: "config/prod.yaml",
} as const satisfies Readonly<Record<Profile, string>>;

/** Many programs have a config/dev.yaml. That of a scheduler has one of these. */
const TELLING_KEYS = ["scheduler.host", "client.scheduler_addr", "grpc.master_port"];

/**
 * @param environment with the options of the command in place of their variables
 * @throws AppError invalid_config
 */
export function readSources(environment: Environment, directory = "."): ConfigSources {
  const { CONDUCTOR_PROFILE: otherProfile, CONFIG_PATH: otherPath } = environment;
  const name = environment["BATON_PROFILE"] || otherProfile;
  const profile = PROFILES.find((one) => one === name) ?? "development";
  const warnings: string[] = [];
  const chosen =
    environment["BATON_CONFIG_FILE"] ||
    (/\.ya?ml$/i.test(otherPath ?? "") ? otherPath : undefined) ||
    (yamlFile(directory, `baton.${profile}`, warnings) ??
      yamlFile(directory, "baton", warnings) ??
      (otherProfile ? profileFile(directory, profile, warnings) : undefined));
  const found =
    chosen === undefined && profile === "development"
      ? otherDefaultFile(directory, warnings)
      : undefined;
  const file = chosen ?? found;
  const content = file === undefined ? NO_FILE : readConfigFile(file, environment);
  const takesShort = Boolean(otherProfile || otherPath || found);
  const { entries, unusedVariables } = withOtherVariables(content, environment, takesShort);
  if (unusedVariables.length > 0) {
    warnings.push(
      `These security variables are ignored without CONDUCTOR_PROFILE: ${unusedVariables.join(", ")}.`,
    );
  }
  return { ...content, file, others: entries, warnings: [...warnings, ...content.warnings] };
}

/**
 * The file for `CONDUCTOR_PROFILE`. The files of a clone turn TLS on, which would stop a server that has run there without them. So such
 * a file begins with `# requires: config/certs`, and is read only after the operator has created that folder.
 */
function profileFile(directory: string, profile: Profile, warnings: string[]): string | undefined {
  const file = path.join(directory, OTHER_FILES[profile]);
  if (!existsSync(file)) return undefined;
  const required = requiredPathOf(file);
  if (required === undefined || existsSync(path.join(directory, required))) return file;
  warnings.push(
    `${file} is not read, so its TLS settings do not apply: ${required} does not exist. The first lines of the file say how to create it.`,
  );
  return undefined;
}

function requiredPathOf(file: string): string | undefined {
  try {
    return /^# requires: (config\/certs)\r?\n/.exec(readFileSync(file, "utf8"))?.[1];
  } catch {
    // `readConfigFile` reports why the file cannot be read.
    return undefined;
  }
}

/** With the extension .yaml or .yml, in any letter case. */
function yamlFile(directory: string, stem: string, warnings: string[]): string | undefined {
  const extensions = [".yaml", ".yml", ".YAML", ".YML", ".Yaml", ".Yml"];
  const [first, ...others] = extensions
    .map((one) => path.join(directory, stem + one))
    .filter((one) => existsSync(one));
  // On some file systems, two names are one file.
  const ignored = others.find((other) => other.toLowerCase() !== first?.toLowerCase());
  if (ignored !== undefined) warnings.push(`${ignored} is not read, because ${first} exists.`);
  return first;
}

/** The file that the other schedulers read when nothing names one. */
function otherDefaultFile(directory: string, warnings: string[]): string | undefined {
  const file = path.join(directory, OTHER_FILES.development);
  try {
    const { otherKeys } = readConfigFile(file, {});
    if (!TELLING_KEYS.some((key) => otherKeys.has(key))) return undefined;
  } catch (error) {
    if (existsSync(file) && error instanceof Error) warnings.push(`Not used: ${error.message}`);
    return undefined;
  }
  if (!existsSync(path.join(directory, ".baton"))) return file;
  // It could name another database, and the jobs in this one would seem lost.
  warnings.push(`${file} is not read, because .baton exists. To use it, set CONFIG_PATH=${file}.`);
  return undefined;
}
