/** `baton runs dismiss` */
import { createHash } from "node:crypto";

import type { Client, Dismissal, DismissOptions, ListedStep, UnresolvedFilter } from "@baton/sdk";
import { FACTS } from "@baton/sdk/internal";
import { Command, Option } from "commander";

import { UNRESOLVED_REASONS } from "../../workflows/runs/domain/unresolved.ts";
import { useClient, withClientOptions, type ClientFlags } from "../client.ts";
import { runFilterOf, withRunFilter, type RunFilterFlags } from "../input/run-filter-options.ts";
import { countText } from "../../base/count-text.ts";
import { note, writeJson, writeLine, writeView } from "../output/output.ts";
import { tableText, type Column } from "../output/table.ts";
import { printable } from "../output/terminal.ts";
import { usageError, CliError } from "../../base/shell/cli-error.ts";

interface DismissFlags
  extends ClientFlags, DismissOptions, RunFilterFlags, Pick<UnresolvedFilter, "step" | "reason"> {
  readonly confirm?: string;
  readonly yes?: true;
}

/** Of one command. They are all in memory, and on the screen. */
const STEPS_MAX = 10_000;

export function dismissCommand(): Command {
  const command = new Command("dismiss")
    .description(
      "Dismisses an unresolved step, or all that match a filter, and leaves their effects as they are. With a filter it is a dry run, unless confirmed.",
    )
    .argument("[run]", "id of the run")
    .argument("[step]", "name of the step");
  withRunFilter(command)
    .option("--step <name>", "only steps of this name")
    .addOption(
      new Option("--reason <reason>", "only steps with this reason").choices(UNRESOLVED_REASONS),
    )
    .addOption(
      new Option(
        "--answer <fact>",
        "what is true of the effect; without it, a later repair asks",
      ).choices(FACTS),
    )
    .option(
      "--confirm <code>",
      "dismiss them if they are still those of the dry run that printed this code",
    )
    .addOption(new Option("--yes", "dismiss all that match now").conflicts("confirm"));
  return withClientOptions(command).action(
    async (runId: string | undefined, step: string | undefined, flags: DismissFlags) => {
      const filter = { ...runFilterOf(flags), step: flags.step, reason: flags.reason };
      const isFiltered = Object.values(filter).some((one) => one !== undefined);
      if (runId === undefined && isFiltered)
        return useClient(flags, (client) => dismissMany(client, filter, flags));
      if (runId === undefined || step === undefined || isFiltered || flags.confirm !== undefined)
        throw usageError(
          "Expected either a run and a step, or a filter such as --workflow. --unresolved matches all.",
        );
      await useClient(flags, (client) =>
        client.runs.dismiss(runId, step, { answer: flags.answer }),
      );
      if (flags.json) return writeJson({ runId });
      await writeLine(printable(`Run ${runId} has dismissed step ${step}.`));
    },
  );
}

async function dismissMany(
  client: Client,
  filter: UnresolvedFilter,
  flags: DismissFlags,
): Promise<void> {
  const steps: ListedStep[] = [];
  for await (const step of client.runs.unresolved(filter))
    if (steps.push(step) > STEPS_MAX)
      throw usageError(
        `More than ${STEPS_MAX} steps match. Narrow the filter, as with --created-before.`,
      );
  const code = createHash("sha256").update(JSON.stringify(steps)).digest("hex").slice(0, 12);
  if (code !== (flags.confirm ?? code))
    throw new CliError(
      "change_refused",
      "The steps that match are not those of the dry run, so none was dismissed. Repeat it. --finished-before leaves out runs that end meanwhile.",
    );
  const isDryRun = (flags.yes ?? flags.confirm) === undefined;
  const dismissals = isDryRun ? [] : await client.runs.dismissMany(steps, { answer: flags.answer });
  const items = steps.map((step, index) => ({ ...step, refusal: dismissals[index]?.refusal }));
  const refusedCount = items.filter(({ refusal }) => refusal !== undefined).length;
  if (flags.json) await writeView({ items, isDryRun, code });
  else if (items.length === 0) note("No unresolved step matches.");
  else {
    await writeLine(tableText(refusedCount > 0 ? COLUMNS : COLUMNS.slice(0, -1), items));
    const count = countText(items.length - refusedCount, "step");
    note(
      isDryRun
        ? `Nothing was changed. Add --confirm ${code} to dismiss ${count}.`
        : `Dismissed: ${count}.`,
    );
  }
  if (refusedCount > 0)
    throw new CliError(
      "change_refused",
      `${countText(refusedCount, "step")} could not be dismissed.`,
    );
}

const COLUMNS: readonly Column<ListedStep & Pick<Dismissal, "refusal">>[] = [
  { head: "RUN", cell: ({ runId }) => runId },
  { head: "WORKFLOW", cell: ({ workflow }) => workflow },
  { head: "STEP", cell: ({ step }) => step },
  { head: "REASON", cell: ({ reason }) => reason },
  { head: "IDEMPOTENCY KEY", cell: ({ idempotencyKey }) => idempotencyKey ?? "" },
  { head: "REFUSAL", cell: ({ refusal }) => refusal ?? "", style: () => "red", isElastic: true },
];
