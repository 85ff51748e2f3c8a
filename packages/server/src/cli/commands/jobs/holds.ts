import type { Command } from "commander";
import { clientCommand, useClient, type ClientFlags } from "../../client.ts";
import { note, writeLine, writeView } from "../../output/output.ts";
import { pausesText } from "../../output/pause-text.ts";

/** `baton holds` */
export function createCommand(): Command {
  return clientCommand("holds", "Lists all pauses with their author, reason and end time.").action(
    async (flags: ClientFlags) => {
      const pauses = await useClient(flags, (client) => client.holds.list());
      if (flags.json) return writeView({ items: pauses });
      if (pauses.length === 0) return note("Nothing is paused.");
      await writeLine(pausesText(pauses));
    },
  );
}
