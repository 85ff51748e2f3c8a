import { InvalidArgumentError, type Command } from "commander";

import { countText } from "../../base/count-text.ts";
import { CliError } from "../../base/shell/cli-error.ts";
import { skippedText } from "../change-in-bulk.ts";
import { clientCommand, useClient, type ClientFlags } from "../client.ts";
import { note, writeLine, writeView } from "../output/output.ts";

interface EraseFlags extends ClientFlags {
  readonly tag: string;
  readonly cancelUnfinished?: true;
  readonly reason?: string;
  readonly yes?: true;
}

/** `baton erase` */
export function createCommand(): Command {
  return clientCommand(
    "erase",
    "Erases all work that has a tag, and all that it has started. Without --yes it is a dry run.",
  )
    .requiredOption("--tag <tag>", "such as customer:42", onlyTag)
    .option("--cancel-unfinished", "cancel unfinished work, instead of keeping it")
    .option("--reason <text>", "shown with the bulk change")
    .option("--yes", "erase it")
    .action(async (flags: EraseFlags) => {
      const { tag, cancelUnfinished, reason } = flags;
      const isDryRun = flags.yes !== true;
      const report = await useClient(flags, async (client) => {
        const { id } = await client.bulkChanges.erase(tag, { isDryRun, cancelUnfinished, reason });
        if (!flags.json && !isDryRun)
          note(`Bulk change ${id} has begun. It continues if you stop this command.`);
        return client.bulkChanges.wait(id);
      });
      const { changedCount, skippedCount, skipped, outOfReach } = report;
      const [erased, kept] = isDryRun ? ["Would erase", "Would keep"] : ["Erased", "Kept"];
      if (flags.json) await writeView(report);
      else {
        await writeLine(
          `${erased}: ${countText(changedCount, "item")} (jobs, runs with their steps and children, and app events).`,
        );
        await writeLine(`${kept}: ${countText(skippedCount, "item")}.`);
        for (const one of skipped)
          await writeLine(`  ${skippedText({ ...one, kind: one.kind ?? "job" })}`);
        if (skippedCount > skipped.length)
          await writeLine(`  and ${skippedCount - skipped.length} more`);
        await writeLine("Copies can remain in:");
        for (const place of outOfReach) await writeLine(`  ${place}`);
        if (report.state === "done" && changedCount + skippedCount === 0)
          note("Nothing has this tag. If you expected work, check the spelling and the namespace.");
        else if (isDryRun) note("Nothing was changed. Add --yes to erase.");
      }
      if (report.state === "stopped")
        throw new CliError("change_refused", "The erasure was stopped before its end.");
      if (!isDryRun && skippedCount > 0)
        throw new CliError(
          "change_refused",
          `The erasure has kept ${countText(skippedCount, "item")}. Deal with each, and repeat it. The page "Erasure" of the manual explains the reasons.`,
        );
    });
}

/** Commander keeps only the last value of a repeated option, so the first customer would silently stay. */
function onlyTag(tag: string, earlier: string | undefined): string {
  if (earlier === undefined) return tag;
  throw new InvalidArgumentError("An erasure takes one tag. Run the command once for each.");
}
