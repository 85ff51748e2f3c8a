/** The commands of `baton runs` for approvals, histories, and changes of many runs. */
import type { RunChange, RunChangeFilter, RunHistory, WaitingApproval } from "@baton/sdk";
import { Argument, Command } from "commander";

import { useClient, withClientOptions, type ClientFlags } from "../client.ts";
import { CliError } from "../failure.ts";
import { parseChoices, parseInstantOrAge } from "../input/option-values.ts";
import { countText } from "../output/count-text.ts";
import { note, writeLine, writeView } from "../output/output.ts";
import { tableText, type Column } from "../output/table.ts";
import { agoText } from "../output/time-text.ts";

export function approvalsCommand(): Command {
  const command = new Command("approvals").description(
    "Lists the approvals that wait for a decision.",
  );
  return withClientOptions(command).action(async (flags: ClientFlags) => {
    const items = await useClient(flags, (client) => Array.fromAsync(client.runs.approvals()));
    if (flags.json) return writeView({ items });
    return items.length === 0
      ? note("No approval waits.")
      : writeLine(tableText(APPROVAL_COLUMNS, items));
  });
}

const APPROVAL_COLUMNS: readonly Column<WaitingApproval>[] = [
  { head: "RUN", cell: ({ runId }) => runId },
  { head: "STEP", cell: ({ step }) => step },
  { head: "SINCE", cell: ({ since }) => (since ? agoText(since) : "") },
  { head: "TITLE", cell: ({ title, workflow }) => title ?? workflow },
  { head: "DETAILS", cell: ({ details }) => details ?? "", isElastic: true },
];

export function historyCommand(): Command {
  const command = new Command("history")
    .description("Shows who paused, repaired and approved a run, and which steps failed.")
    .argument("<run>", "id of the run");
  return withClientOptions(command).action(async (id: string, flags: ClientFlags) => {
    const history = await useClient(flags, (client) => client.runs.history(id));
    if (flags.json) return writeView(history);
    if (history.items.length === 0) return note("No command, decision or failure.");
    await writeLine(tableText(HISTORY_COLUMNS, history.items));
    if (history.isPartial) note("Earlier entries are not shown.");
  });
}

const HISTORY_COLUMNS: readonly Column<RunHistory["items"][number]>[] = [
  { head: "AT", cell: ({ at }) => at?.toISOString() ?? "" },
  { head: "WHAT", cell: ({ kind, isEdited }) => (isEdited ? `${kind}, edited` : kind) },
  { head: "STEP", cell: ({ step }) => step ?? "" },
  { head: "BY", cell: ({ by }) => by ?? "" },
  {
    head: "DETAILS",
    cell: ({ reason, comment, input }) => reason ?? comment ?? input ?? "",
    isElastic: true,
  },
];

const KINDS = ["retry", "cancel", "pause", "resume"] as const;

interface ChangeFlags extends ClientFlags, Omit<RunChangeFilter, "states" | "errorCode"> {
  readonly state?: RunChangeFilter["states"];
  readonly error?: string;
  readonly reason?: string;
  readonly yes?: true;
}

export function changeCommand(): Command {
  const command = new Command("change")
    .description(
      "Retries, cancels, pauses or resumes all runs that match. Without --yes it is a dry run.",
    )
    .addArgument(new Argument("<kind>", "what to do").choices(KINDS))
    .option("--workflow <name>", "only runs of this workflow")
    .option(
      "--state <states>",
      "for a retry: failed (default), cancelled, or both",
      parseChoices(["failed", "cancelled"]),
    )
    .option("--correlation-id <id>", "only runs with this correlation id")
    .option("--tag <tag>", "only runs with this tag")
    .option("--error <code>", "only runs with a dead step that has this error code or fingerprint")
    .option(
      "--created-after <time>",
      "only runs started after this time, or within this age",
      parseInstantOrAge,
    )
    .option("--created-before <time>", "only runs started before this time", parseInstantOrAge)
    .option(
      "--finished-after <time>",
      "only runs that ended after this time, or within this age",
      parseInstantOrAge,
    )
    .option("--finished-before <time>", "only runs that ended before this time", parseInstantOrAge)
    .option("--reason <text>", "shown with the runs that are cancelled or paused")
    .option("--yes", "change them");
  return withClientOptions(command).action(
    async (kind: (typeof KINDS)[number], flags: ChangeFlags) => {
      const {
        workflow,
        correlationId,
        tag,
        createdAfter,
        createdBefore,
        finishedAfter,
        finishedBefore,
      } = flags;
      const filter = {
        ...{
          workflow,
          correlationId,
          tag,
          createdAfter,
          createdBefore,
          finishedAfter,
          finishedBefore,
        },
        ...{ states: flags.state, errorCode: flags.error },
      };
      const isDryRun = flags.yes !== true;
      const items = await useClient(flags, (client) =>
        client.runs.changeMany(kind, filter, { reason: flags.reason, isDryRun }),
      );
      const refusedCount = items.filter(({ refusal }) => refusal !== undefined).length;
      if (flags.json) await writeView({ items, isDryRun });
      else if (items.length === 0) note("No run matches.");
      else {
        await writeLine(tableText(CHANGE_COLUMNS, items));
        const count = countText(items.length - refusedCount, "run");
        note(
          isDryRun ? `Nothing was changed. Add --yes to ${kind} ${count}.` : `Changed: ${count}.`,
        );
      }
      if (refusedCount > 0)
        throw new CliError(
          "change_refused",
          `${countText(refusedCount, "run")} refused the change.`,
        );
    },
  );
}

const CHANGE_COLUMNS: readonly Column<RunChange>[] = [
  { head: "RUN", cell: ({ runId }) => runId },
  { head: "WORKFLOW", cell: ({ workflow }) => workflow },
  { head: "CORRELATION ID", cell: ({ correlationId }) => correlationId ?? "" },
  { head: "REFUSAL", cell: ({ refusal }) => refusal ?? "", style: () => "red", isElastic: true },
];
