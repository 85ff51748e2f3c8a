import { Command } from "commander";

import { parseInteger, parseOneMore } from "../input/option-values.ts";
import {
  configOf,
  settingsGiven,
  withSettingOptions,
  type SettingFlags,
} from "../input/setting-options.ts";
import { runDev } from "../run/run-dev.ts";
import { usageError } from "../../base/shell/cli-error.ts";

interface Flags {
  readonly tasks?: readonly string[];
  readonly watch?: boolean;
  readonly slots?: number;
}

const SLOTS_MAX = 10_000;

/** `baton dev` */
export function createCommand(): Command {
  const command = new Command("dev")
    .description(
      "Runs everything on this machine until Ctrl-C: a server, and one worker with the built-in tasks.",
    )
    .option(
      "--tasks <file>",
      "a file with your own tasks for the worker; can be given several times",
      parseOneMore,
    )
    .option("--watch", "reload the task files when they or their imports change")
    .option(
      "--slots <n>",
      "number of concurrent jobs on the worker (default: 10)",
      parseInteger(1, SLOTS_MAX),
    );
  return withSettingOptions(command).action(async (flags: Flags & SettingFlags) => {
    if (flags.watch && flags.tasks === undefined) throw usageError("--watch requires --tasks.");
    process.exitCode = await runDev({
      config: configOf(flags, "all"),
      settings: settingsGiven(flags),
      taskFiles: flags.tasks ?? [],
      isWatching: flags.watch === true,
      slots: flags.slots,
    });
  });
}
