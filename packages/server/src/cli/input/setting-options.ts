/** The settings of a server as options: `BATON_HTTP_PORT` is `--http-port`. */
import { Option, type Command } from "commander";

import type { Config } from "../../config/config.ts";
import { settingDocs } from "../../config/settings.ts";
import { loadConfig, optionOf, type LoadedConfig } from "../../config/load-config.ts";
import { note } from "../output/output.ts";
import { ignoredEnvFile } from "./env-file.ts";

/** Options by the names that commander gives them. */
export type SettingFlags = Readonly<Record<string, unknown>>;

/** Heading of the settings in the help. */
export const SETTING_GROUP =
  "Settings, each also by its environment variable (BATON_…, DATABASE_URL):";

/**
 * Adds an option for each setting.
 *
 * @param names variables of those to add @default all
 */
export function withSettingOptions(command: Command, names?: readonly string[]): Command {
  for (const { name, description, defaultText } of settingDocs()) {
    if (names !== undefined && !names.includes(name)) continue;
    const fallback = defaultText === "" ? "" : ` (default: ${defaultText})`;
    const option = new Option(`${flagOf(name)} <${valueOf(name)}>`, `${description}${fallback}`);
    command.addOption(option.helpGroup(SETTING_GROUP));
  }
  return command;
}

/**
 * The settings from options, environment and file; the first wins. Warnings go to standard error.
 *
 * @param variables of an ignored `.env` that are worth a warning; by default only settings
 * @throws AppError invalid_config
 */
export function configOf(flags: SettingFlags, variables?: "all"): Config {
  const { config, warnings } = loadedConfigOf(flags, variables);
  for (const warning of warnings) note(`warning: ${warning}`);
  return config;
}

/** The same with where each comes from. @throws AppError invalid_config */
export function loadedConfigOf(flags: SettingFlags, variables?: "all"): LoadedConfig {
  const loaded = loadConfig({ options: settingsGiven(flags), environment: process.env });
  const ignored = ignoredEnvFile(variables ?? "settings");
  return ignored === undefined ? loaded : { ...loaded, warnings: [...loaded.warnings, ignored] };
}

/** The settings among the options, by the names of their variables. */
export function settingsGiven(flags: SettingFlags): Readonly<Record<string, string>> {
  return Object.fromEntries(
    settingDocs().flatMap(({ name }) => {
      const value = flags[new Option(flagOf(name)).attributeName()];
      return typeof value === "string" ? [[name, value]] : [];
    }),
  );
}

function flagOf(name: string): string {
  return `--${optionOf(name)}`;
}

/** What to call the value in the help. */
function valueOf(name: string): string {
  const last = name.toLowerCase().split("_").at(-1) ?? "value";
  return ["directory", "file", "host", "port", "url", "name", "ms", "days"].includes(last)
    ? last
    : "value";
}
