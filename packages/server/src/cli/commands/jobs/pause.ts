import type { PausableKind } from "@baton/sdk";
import type { Command } from "commander";

import { clientCommand, useClient, type ClientFlags } from "../../client.ts";
import { parseInstantOrDuration } from "../../input/option-values.ts";
import { writeLine, writeView } from "../../output/output.ts";
import { kindArgument, pausedText } from "../../output/pause-text.ts";

interface Flags extends ClientFlags {
  readonly reason?: string;
  readonly until?: Date;
}

/** `baton pause` */
export function createCommand(): Command {
  return clientCommand("pause", "Pauses a resource. No new work starts; running work continues.")
    .addArgument(kindArgument())
    .argument(
      "[name]",
      "resource name, run id, worker id or name, or <limit>=<value> for a limit key",
    )
    .option("--reason <text>", "reason, shown with the affected jobs")
    .option(
      "--until <time>",
      "resume automatically: after a duration such as 2h, or at a timestamp",
      parseInstantOrDuration,
    )
    .action(async (kind: PausableKind, name: string | undefined, flags: Flags) => {
      const { reason, until } = flags;
      const pause = await useClient(flags, (client) =>
        client.holds.pause(kind, name ?? "", { reason, until }),
      );
      await (flags.json ? writeView(pause) : writeLine(pausedText(pause, flags.namespace)));
    });
}
