/** Puts the settings of a server together: from options, variables, a file and defaults, in this order. */
import { existsSync } from "node:fs";
import path from "node:path";

import { readConfigFile } from "./config-file.ts";
import { isServiceVariable, readConfig, type Config } from "./config.ts";
import { PROFILES, settingDocs, type Profile } from "./settings.ts";
import { OtherSettings, otherVariablesOf } from "./other-settings.ts";

type Environment = Readonly<Record<string, string | undefined>>;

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
  /** Absent: no file was read. */
  readonly file: string | undefined;
  readonly warnings: readonly string[];
}

/** @throws AppError invalid_config that names each wrong setting and where it stands */
export function loadConfig({
  options = {},
  environment,
  directory = ".",
}: LoadOptions): LoadedConfig {
  const given = givenBy(options, environment);
  const file = fileOf(given, environment, directory);
  const ignored: string[] = [];
  if (file !== undefined) {
    const { settings, ignoredKeys } = readConfigFile(file, environment);
    for (const [name, { value, key }] of settings) {
      if (value !== "" && !given.has(name)) given.set(name, { value, from: `${key} in ${file}` });
    }
    ignored.push(...ignoredKeys);
  }
  const values = Object.fromEntries([...given].map(([name, { value }]) => [name, value]));
  const config = readConfig({ ...environment, ...values }, (name) => {
    const from = given.get(name)?.from ?? name;
    // Variables and options have the name of the setting; a key of a file may be another.
    return / in /.test(from) ? from : name;
  });
  const warnings =
    ignored.length === 0
      ? []
      : [
          `These settings in ${file} have no meaning for Baton and are ignored: ${ignored.join(", ")}.`,
        ];
  return { config, given, file, warnings };
}

/** The configuration file that the variables name, or the usual one in the directory, if it exists. */
export function configFileOf(environment: Environment, directory = "."): string | undefined {
  return fileOf(givenBy({}, environment), environment, directory);
}

function givenBy(
  options: Readonly<Record<string, string>>,
  variables: Environment,
): Map<string, Given> {
  const environment = Object.fromEntries(
    Object.entries(variables).filter(([name, value]) => !isServiceVariable(name, value)),
  );
  const given = new Map<string, Given>();
  for (const [name, value] of Object.entries(options)) {
    if (value !== "") given.set(name, { value, from: `option --${optionOf(name)}` });
  }
  for (const { name } of settingDocs()) {
    const value = environment[name];
    if (value && !given.has(name)) given.set(name, { value, from: `variable ${name}` });
  }
  for (const { name, value, from } of otherVariables(environment)) {
    if (!given.has(name)) given.set(name, { value, from });
  }
  return given;
}

function fileOf(
  given: ReadonlyMap<string, Given>,
  environment: Environment,
  directory: string,
): string | undefined {
  const named = given.get("BATON_CONFIG_FILE")?.value;
  return named ?? findFile(profileOf(given), environment, directory);
}

/** The option of a setting, without its dashes. */
export function optionOf(name: string): string {
  return name
    .replace(/^BATON_/, "")
    .toLowerCase()
    .replaceAll("_", "-");
}

function* otherVariables(environment: Environment): Generator<Given & { readonly name: string }> {
  const profile = environment["CONDUCTOR_PROFILE"];
  if (profile) yield { name: "BATON_PROFILE", value: profile, from: "variable CONDUCTOR_PROFILE" };
  const file = environment["CONFIG_PATH"];
  if (file && /\.ya?ml$/.test(file)) {
    yield { name: "BATON_CONFIG_FILE", value: file, from: "variable CONFIG_PATH" };
  }
  const others = new OtherSettings();
  const variables = new Map<string, string>();
  for (const key of others.keys) {
    const variable = otherVariablesOf(key, environment).find((name) => environment[name]);
    const value = variable === undefined ? undefined : environment[variable];
    if (variable === undefined || value === undefined) continue;
    others.add(key, value);
    variables.set(key, variable);
  }
  for (const { name, key, value } of others.translate()) {
    yield { name, value, from: `variable ${variables.get(key) ?? key}` };
  }
}

function profileOf(given: ReadonlyMap<string, Given>): Profile {
  const name = given.get("BATON_PROFILE")?.value;
  return PROFILES.find((profile) => profile === name) ?? "development";
}

/** How the files of the scheduler are called that reads CONDUCTOR_PROFILE. */
const CONDUCTOR_FILES = {
  development: "config/dev.yaml",
  staging: "config/staging.yaml",
  production: "config/prod.yaml",
} as const satisfies Readonly<Record<Profile, string>>;

function findFile(
  profile: Profile,
  environment: Environment,
  directory: string,
): string | undefined {
  const names = [`baton.${profile}.yaml`, "baton.yaml"];
  if (environment["CONDUCTOR_PROFILE"]) names.push(CONDUCTOR_FILES[profile]);
  return names.map((name) => path.join(directory, name)).find((file) => existsSync(file));
}
