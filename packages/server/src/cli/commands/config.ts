import { Command } from "commander";

import { configFileSchema } from "../../config/config-schema.ts";
import { keyOf, settingDocs, type SettingDoc } from "../../config/settings.ts";
import type { LoadedConfig } from "../../config/load-config.ts";
import { loadedConfigOf, withSettingOptions, type SettingFlags } from "../input/setting-options.ts";
import { note, writeJson, writeLine } from "../output/output.ts";
import { tableText, type Column } from "../output/table.ts";

interface Flags extends SettingFlags {
  readonly json?: true;
}

/** `baton config` */
export function createCommand(): Command {
  return new Command("config")
    .description("Checks and explains the settings of a server.")
    .addCommand(printCommand(), { isDefault: true })
    .addCommand(schemaCommand());
}

function printCommand(): Command {
  const command = new Command("print")
    .description("Checks the settings, and prints each value with its source. Hides secrets.")
    .option("--json", "print JSON");
  return withSettingOptions(command).action(async (flags: Flags) => {
    const loaded = loadedConfigOf(flags);
    for (const warning of loaded.warnings) note(`warning: ${warning}`);
    const rows = settingDocs().map((doc) => rowOf(doc, loaded));
    for (const [key, { value, from }] of loaded.givenOthers)
      rows.push({ key, value, source: from });
    if (flags.json) return writeJson({ file: loaded.file ?? null, settings: rows });
    await writeLine(tableText(COLUMNS, rows));
  });
}

function schemaCommand(): Command {
  return new Command("schema")
    .description("Prints the JSON Schema of configuration files, for editors.")
    .action(async () => writeLine(JSON.stringify(configFileSchema(), undefined, 2)));
}

interface Row {
  readonly key: string;
  readonly value: string | null;
  readonly source: string;
}

const HIDDEN = "(hidden)";

function rowOf({ name, defaultText, isSecret }: SettingDoc, { given }: LoadedConfig): Row {
  const known = given.get(name);
  if (known === undefined)
    return { key: keyOf(name), value: defaultText || null, source: "default" };
  return { key: keyOf(name), value: isSecret ? HIDDEN : known.value, source: known.from };
}

const COLUMNS: readonly Column<Row>[] = [
  { head: "SETTING", cell: ({ key }) => key },
  { head: "VALUE", cell: ({ value }) => value ?? "" },
  { head: "SOURCE", cell: ({ source }) => source, isElastic: true },
];
