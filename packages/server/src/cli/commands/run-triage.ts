/** The commands of `baton runs` for steps, approvals, histories, counts, and changes of many runs. */
import type { RunChange, RunCounts, RunHistory, WaitingApproval } from "@baton/sdk";
import { Argument, Command, Option } from "commander";

import { RUN_ACTIVITIES, RUN_STATES } from "../../workflows/runs/domain/shown-states.ts";
import { clientCommand, useClient, withClientOptions, type ClientFlags } from "../client.ts";
import { answersOf, withDecisionOptions, type DecisionFlags } from "../input/decision-options.ts";
import { parseInteger } from "../input/option-values.ts";
import { runFilterOf, withRunFilter, type RunFilterFlags } from "../input/run-filter-options.ts";
import { countText } from "../../base/count-text.ts";
import { note, writeLine, writeView } from "../output/output.ts";
import { hintText } from "../output/hint-text.ts";
import { questionGroupsText } from "../output/repair-text.ts";
import { stepText } from "../output/run-text.ts";
import { tableText, type Column } from "../output/table.ts";
import { printable } from "../output/terminal.ts";
import { agoText } from "../output/time-text.ts";
import { tableCommand } from "../resource-commands.ts";
import { CliError, usageError } from "../../base/shell/cli-error.ts";

export interface GenerationFlags extends ClientFlags {
  readonly generation?: number;
}

export function generationOption(): Option {
  return new Option(
    "--generation <number>",
    "an earlier generation of a function (default: the current one)",
  ).argParser(parseInteger(1, 2 ** 31 - 1));
}

export function stepCommand(): Command {
  return clientCommand("step", "Shows a step with its stack, its attempts and its whole output.")
    .argument("<run>", "id of the run")
    .argument("<step>", "name of the step")
    .addOption(generationOption())
    .action(async (id: string, name: string, flags: GenerationFlags) => {
      await useClient(flags, async (client) => {
        const step = await client.runs.step(id, name, { generation: flags.generation });
        if (flags.json) return writeView(step);
        const steps = step.state === "running" ? (await client.runs.get(id)).steps : [];
        const open = steps.find((one) => one.name === name);
        return writeLine(stepText(step, open));
      });
    });
}

export function approvalsCommand(): Command {
  return tableCommand("approvals", "Lists the approvals that wait for a decision.", {
    read: (client) => Array.fromAsync(client.runs.approvals()),
    columns: APPROVAL_COLUMNS,
    none: "No approval waits.",
  });
}

const APPROVAL_COLUMNS: readonly Column<WaitingApproval>[] = [
  { head: "RUN", cell: ({ runId }) => runId },
  { head: "STEP", cell: ({ step }) => step },
  { head: "EXECUTION", cell: ({ execution }) => String(execution) },
  { head: "SINCE", cell: ({ since }) => agoText(since) },
  { head: "TITLE", cell: ({ title, workflow }) => title ?? workflow },
  { head: "DETAILS", cell: ({ details }) => details ?? "", isElastic: true },
];

export function historyCommand(): Command {
  return clientCommand(
    "history",
    "Shows who paused, repaired and approved a run, and which steps failed.",
  )
    .argument("<run>", "id of the run")
    .action(async (id: string, flags: ClientFlags) => {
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

export function countCommand(): Command {
  const command = new Command("count").description(
    "Counts runs by workflow and state, and the running ones by activity.",
  );
  return withClientOptions(withRunFilter(command)).action(
    async (flags: ClientFlags & RunFilterFlags) => {
      const counted = await useClient(flags, (client) => client.runs.count(runFilterOf(flags)));
      if (flags.json) return writeView(counted);
      if (counted.workflows.length === 0) return note("No run matches.");
      await writeLine(tableText(COUNT_COLUMNS, counted.workflows));
      if (counted.isPartial) note("More runs match: only the newest were counted.");
    },
  );
}

type WorkflowCounts = RunCounts["workflows"][number];

const COUNT_COLUMNS: readonly Column<WorkflowCounts>[] = [
  { head: "WORKFLOW", cell: ({ workflow }) => workflow || "(items of each)" },
  ...RUN_STATES.map((state) => ({
    head: state.toUpperCase(),
    cell: ({ counts }: WorkflowCounts) => String(counts?.[state] ?? 0),
  })),
  ...RUN_ACTIVITIES.map((activity) => ({
    head: `(${activity.toUpperCase()})`,
    cell: ({ activities }: WorkflowCounts) => String(activities?.[activity] ?? ""),
  })),
];

const KINDS = ["retry", "cancel", "pause", "resume", "delete"] as const;

interface ChangeFlags extends ClientFlags, DecisionFlags, RunFilterFlags {
  readonly reason?: string;
  readonly all?: true;
  readonly yes?: true;
}

export function changeCommand(): Command {
  const command = withDecisionOptions(withRunFilter(new Command("change")))
    .description(
      "Retries, cancels, pauses, resumes or deletes all runs that match. Without --yes it is a dry run.",
    )
    .addArgument(new Argument("<kind>", "what to do").choices(KINDS))
    .option("--reason <text>", "shown with the runs that are cancelled or paused")
    .option("--all", "all eligible runs, instead of a filter")
    .option("--yes", "change them");
  return withClientOptions(command).action(
    async (kind: (typeof KINDS)[number], flags: ChangeFlags) => {
      const isDryRun = flags.yes !== true;
      const [conditions, answers] = [runFilterOf(flags), answersOf(flags)];
      const needsAll = flags.all !== true && Object.keys(conditions).length === 0;
      if (needsAll && !isDryRun)
        throw usageError(`Expected a filter such as --workflow, or --all to ${kind} every run.`);
      const filter = { ...conditions, all: flags.all };
      const { items, groups } = await useClient(flags, async (client) => {
        if (isDryRun && kind === "retry") return client.runs.planRetryMany(filter, answers);
        const options = { ...answers, reason: flags.reason, isDryRun };
        return { items: await client.runs.changeMany(kind, filter, options), groups: undefined };
      });
      const refusedCount = items.filter(({ refusal }) => refusal !== undefined).length;
      if (flags.json) await writeView({ items, groups, isDryRun });
      else if (items.length === 0) note("No run matches.");
      else {
        await writeLine(tableText(CHANGE_COLUMNS, items));
        if (groups !== undefined && groups.length > 0)
          await writeLine(`\n${questionGroupsText(groups, (id) => groupCommand(flags, id))}`);
        const count = countText(items.length - refusedCount, "run");
        note(
          isDryRun
            ? `Nothing was changed. Add ${needsAll ? "--all " : ""}--yes to ${kind} ${count}.`
            : `Changed: ${count}.`,
        );
      }
      if (!flags.json) noteWarnings(items);
      // The runs outside of a named group are left out on purpose, unless the group has no runs at all.
      const group = items.filter(({ questionsId }) => questionsId === flags.questions);
      const meant = flags.questions === undefined || group.length === 0 ? items : group;
      const failedCount = meant.filter(({ refusal }) => refusal !== undefined).length;
      if (failedCount > 0)
        throw new CliError(
          "change_refused",
          `${countText(failedCount, "run")} refused the change.`,
        );
    },
  );
}

/** The dry run of one group's retry, with the filter of this command. */
function groupCommand(flags: ChangeFlags, questions: string): string {
  const filter = withRunFilter(new Command()).options.map((option) => {
    const value: unknown = Reflect.get(flags, option.attributeName());
    return [option.name(), value === true || [value ?? []].flat().map(flagText)] as const;
  });
  const command = {
    name: "runs change retry",
    flags: { ...Object.fromEntries(filter), questions },
  };
  return hintText(command, flags);
}

function flagText(value: unknown): string {
  return value instanceof Date ? value.toISOString() : String(value);
}

/** Runs that have failed in the same way have the same warning, so each text is printed once. */
function noteWarnings(changes: readonly RunChange[]): void {
  const warned = changes.filter(({ warning }) => warning !== undefined);
  for (const [text, runs] of Map.groupBy(warned, ({ warning = "" }) => warning)) {
    const others = runs.length > 1 ? ` and ${runs.length - 1} more` : "";
    note(`warning: run ${runs[0]?.runId}${others}: ${printable(text)}`);
  }
}

export const CHANGE_COLUMNS: readonly Column<RunChange>[] = [
  { head: "RUN", cell: ({ runId }) => runId },
  { head: "WORKFLOW", cell: ({ workflow }) => workflow },
  { head: "CORRELATION ID", cell: ({ correlationId }) => correlationId ?? "" },
  { head: "REFUSAL", cell: ({ refusal }) => refusal ?? "", style: () => "red", isElastic: true },
];
