import { Command } from "commander";

import { clientCommand, useClient, type ClientFlags } from "../client.ts";
import { parseInstantOrAge } from "../input/option-values.ts";
import { note, writeJson, writeLine, writeView } from "../output/output.ts";
import { riskText } from "../output/risk-text.ts";
import { withoutAbsent } from "../input/without-absent.ts";

/** `baton risks` */
export function createCommand(): Command {
  return new Command("risks")
    .description("Lists and dismisses the work of one namespace that needs a person.")
    .addCommand(listCommand(), { isDefault: true })
    .addCommand(dismissCommand());
}

function listCommand(): Command {
  return clientCommand(
    "list",
    "Lists the work that needs a person, the most harmful first.",
  ).action(async (flags: ClientFlags) => {
    const items = await useClient(flags, (client) => client.risks());
    if (flags.json) return writeView({ items });
    if (items.length === 0) return note("Nothing needs your attention.");
    await writeLine(items.map((risk) => riskText(risk, new Date())).join("\n\n"));
  });
}

function dismissCommand(): Command {
  return clientCommand(
    "dismiss",
    "Removes past trouble that you have dealt with from the list. Its jobs and runs stay until their retention is over.",
  )
    .argument("<kind>", "the kind of risk, such as runs_failed")
    .argument(
      "[name]",
      "the subject, as the list prints it in this command, or the task or workflow of dead jobs or failed runs; without it, all subjects of the kind",
    )
    .option(
      "--before <time>",
      "only trouble from before this time, or longer ago than this age",
      parseInstantOrAge,
    )
    .action(
      async (
        kind: string,
        name: string | undefined,
        flags: ClientFlags & { readonly before?: Date },
      ) => {
        await useClient(flags, (client) =>
          client.dismissRisk(kind, withoutAbsent({ name, before: flags.before })),
        );
        await (flags.json ? writeJson({ kind, name: name ?? null }) : writeLine("Dismissed."));
      },
    );
}
