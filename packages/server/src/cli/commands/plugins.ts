import assert from "node:assert/strict";

import { taskPlugin } from "@baton/tasks";
import { Command } from "commander";

import { additionsOf } from "../../plugins/start-plugins.ts";
import { startServerPlugins } from "../../startup/server-plugins.ts";
import { configOf, withSettingOptions, type SettingFlags } from "../input/setting-options.ts";
import { writeJson, writeLine } from "../output/output.ts";
import { tableText, type Column } from "../output/table.ts";
import { createLogger } from "../run/log.ts";

interface Row {
  readonly name: string;
  /** null for Baton's own. */
  readonly module: string | null;
  readonly description: string | null;
  readonly adds: readonly string[];
}

/** `baton plugins` */
export function createCommand(): Command {
  const command = new Command("plugins")
    .description(
      "Loads the plugins of the configuration, checks their settings, and lists what they add.",
    )
    .option("--json", "print JSON");
  return withSettingOptions(command, [
    "BATON_CONFIG_FILE",
    "BATON_PROFILE",
    "BATON_PLUGINS",
  ]).action(async (flags: SettingFlags & { readonly json?: true }) => {
    const config = configOf(flags);
    const logger = createLogger("silent");
    const plugins = await startServerPlugins(config, logger, () => assert.fail("no loop runs"), [
      taskPlugin,
    ]);
    const ownCount = plugins.all.length - config.plugins.length;
    const rows = plugins.all.map((plugin, index): Row => ({
      name: plugin.name,
      module: config.plugins[index - ownCount]?.module ?? null,
      description: plugin.definition.description ?? null,
      adds: additionsOf(plugin),
    }));
    await plugins.close();
    await (flags.json ? writeJson({ plugins: rows }) : writeLine(tableText(COLUMNS, rows)));
  });
}

const COLUMNS: readonly Column<Row>[] = [
  { head: "PLUGIN", cell: ({ name }) => name },
  { head: "FROM", cell: ({ module }) => module ?? "built in" },
  { head: "ADDS", cell: ({ adds }) => adds.join(", ") },
];
