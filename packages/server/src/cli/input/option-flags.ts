/** The flags of an option table: `retry.baseMs` is `--retry-base-ms`. */
import { JOB_OPTIONS, type Option, type OptionTable, type OptionValues } from "@baton/sdk/internal";
import { Option as Flag, type Command } from "commander";

import { optionText } from "../../base/option-text.ts";
import {
  parseBoolean,
  parseDuration,
  parseInstant,
  parseInteger,
  parseList,
  parseWantedLabel,
} from "./option-values.ts";
import { usageError } from "../../base/shell/cli-error.ts";

/** Adds a flag for each option. @param subject heads them in the help */
export function withOptionFlags(
  command: Command,
  table: OptionTable = JOB_OPTIONS,
  subject = "Job",
): Command {
  const heading = `${subject} options (durations: milliseconds, or with a unit such as 90s, 15m, 2h):`;
  for (const flag of flagsOf(table, "--")) command.addOption(flag.helpGroup(heading));
  return command;
}

/** The options that parsed flags set. @throws CliError when a group lacks a required flag */
export function optionsOfFlags<Table extends OptionTable>(
  table: Table,
  flags: object,
): OptionValues<Table>;
export function optionsOfFlags(table: OptionTable, flags: object): object {
  return valuesOf(table, flags, "--") ?? {};
}

function valuesOf(table: OptionTable, flags: object, prefix: string): object | undefined {
  const rows = Object.entries(table).map(([name, option]) => {
    const long = longName(prefix, name);
    const value: unknown =
      option.kind === "group"
        ? valuesOf(option.fields, flags, `${long}-`)
        : Reflect.get(flags, new Flag(option.flag ?? long).attributeName());
    return { name, long, value, isMissing: option.isRequired && value === undefined };
  });
  const given = rows.filter(({ value }) => value !== undefined);
  if (given[0] === undefined) return undefined;
  const missing = rows.filter(({ isMissing }) => isMissing).map(({ long }) => long);
  if (missing.length > 0) throw usageError(`${given[0].long} needs ${missing.join(" and ")}.`);
  return Object.fromEntries(given.map(({ name, value }) => [name, value]));
}

function flagsOf(table: OptionTable, prefix: string): readonly Flag[] {
  return Object.entries(table).flatMap(([name, option]) => flagOf(prefix, name, option));
}

function flagOf(prefix: string, name: string, option: Option): Flag | readonly Flag[] {
  const long = longName(prefix, name);
  const text = optionText(option).replaceAll(/\b[a-z]+Ms\b/g, (other) => longName(prefix, other));
  const flag = (value: string, help = text): Flag =>
    new Flag(option.flag ?? `${long} <${value}>`, help).conflicts([...(option.excludes ?? [])]);
  switch (option.kind) {
    case "integer":
      return flag("n").argParser(parseInteger(option.min, option.max));
    case "duration":
      return flag("duration").argParser(parseDuration);
    case "key":
    case "text":
    case "name":
      return flag("text");
    case "instant":
      return flag("instant").argParser(parseInstant);
    case "tags":
      return option.flag === undefined ? flag("tag,tag").argParser(parseList) : flag("tag");
    case "labels":
      return flag("label=value", `${text} Repeatable.`).argParser(parseWantedLabel);
    case "boolean":
      return option.flag === undefined ? flag("boolean").argParser(parseBoolean) : flag("");
    case "choice":
      return flag("name", `${option.about} Default: ${option.default}.`).choices(option.choices);
    case "group":
      return flagsOf(option.fields, `${long}-`);
  }
}

function longName(prefix: string, name: string): string {
  return prefix + name.replaceAll(/[A-Z]/g, "-$&").toLowerCase();
}
