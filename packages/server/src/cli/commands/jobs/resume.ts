import type { PausableKind } from "@baton/sdk";
import type { Command } from "commander";

import { clientCommand, useClient, type ClientFlags } from "../../client.ts";
import { writeJson, writeLine } from "../../output/output.ts";
import { kindArgument } from "../../output/pause-text.ts";
import { printable } from "../../output/terminal.ts";

/** `baton resume` */
export function createCommand(): Command {
  return clientCommand("resume", 'Resumes a paused resource. "baton pauses" lists all pauses.')
    .addArgument(kindArgument())
    .argument(
      "[name]",
      "resource name, run id, worker id or name, or <limit>=<value> for a limit key",
    )
    .action(async (kind: PausableKind, name: string | undefined, flags: ClientFlags) => {
      await useClient(flags, (client) => client.holds.resume(kind, name ?? ""));
      if (flags.json) return writeJson({ kind, name: name ?? flags.namespace });
      await writeLine(`The ${kind} ${printable(name ?? flags.namespace)} is resumed.`);
    });
}
