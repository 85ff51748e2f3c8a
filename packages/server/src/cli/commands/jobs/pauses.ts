import type { Command } from "commander";

import { PAUSE_COLUMNS } from "../../output/pause-text.ts";
import { tableCommand } from "../../resource-commands.ts";

/** `baton pauses` */
export function createCommand(): Command {
  return tableCommand("pauses", "Lists all pauses with their author, reason and end time.", {
    read: (client) => client.holds.list(),
    columns: PAUSE_COLUMNS,
    none: "Nothing is paused.",
  });
}
