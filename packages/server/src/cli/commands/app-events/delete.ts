import type { Command } from "commander";

import { countText } from "../../../base/count-text.ts";
import { usageError } from "../../../base/shell/cli-error.ts";
import { clientCommand, useClient, type ClientFlags } from "../../client.ts";
import { note, writeJson, writeLine } from "../../output/output.ts";
import { parseInstantOrAge } from "../../input/option-values.ts";

interface DeleteFlags extends ClientFlags {
  readonly tag?: string;
  readonly before?: Date;
  readonly yes?: true;
}

/** `baton app-events delete` */
export function deleteCommand(): Command {
  return clientCommand(
    "delete",
    "Deletes an app event, or all that match. Without an id and --yes it is a dry run.",
  )
    .argument("[name]", "name of the event")
    .argument("[id]", "its id")
    .option("--tag <tag>", "only events with this tag")
    .option(
      "--before <time>",
      "only events that were emitted before this time or age",
      parseInstantOrAge,
    )
    .option("--yes", "delete those that match")
    .action(async (name: string | undefined, id: string | undefined, flags: DeleteFlags) => {
      const { tag, before } = flags;
      if (id !== undefined && (tag ?? before) !== undefined)
        throw usageError("Expected either the id of an event or a filter, got both.");
      const isDryRun = id === undefined && flags.yes !== true;
      const { deletedCount, keptCount } = await useClient(flags, async (client) => {
        const filter = {
          ...(name !== undefined && { name }),
          ...(tag !== undefined && { tag }),
          ...(before && { before }),
        };
        if (name === undefined || id === undefined)
          return client.appEvents.deleteMany(filter, { isDryRun });
        await client.appEvents.delete(name, id);
        return { deletedCount: 1, keptCount: 0 };
      });
      if (flags.json) return writeJson({ deletedCount, keptCount, isDryRun });
      await writeLine(
        `${isDryRun ? "Would delete" : "Deleted"}: ${countText(deletedCount, "event")}.`,
      );
      if (keptCount > 0)
        await writeLine(`Still needed, and kept: ${countText(keptCount, "event")}.`);
      if (isDryRun) note("Nothing was changed. Add --yes to delete.");
    });
}
