import type { Client } from "@baton/sdk";
import { Command } from "commander";

import { changeMany, STEP_JOBS, withManyOptions, type ManyFlags } from "../../change-many.ts";
import { clientCommand, useClient, withClientOptions, type ClientFlags } from "../../client.ts";
import {
  filterOf,
  isFiltered,
  withFilterOptions,
  type FilterFlags,
} from "../../input/filter-options.ts";
import { withRepairCount, type RepairCountFlags } from "../../input/decision-options.ts";
import { parseInteger } from "../../input/option-values.ts";
import { countText } from "../../../base/count-text.ts";
import { hintText } from "../../output/hint-text.ts";
import { deadJobsText, errorGroupsText } from "../../output/job-text.ts";
import { note, writeJson, writeLine, writeView } from "../../output/output.ts";
import { retryPlanText } from "../../output/repair-text.ts";
import { printable } from "../../output/terminal.ts";
import { printJobs, withPageOptions, type PageFlags } from "./list.ts";
import { usageError } from "../../../base/shell/cli-error.ts";

/** `baton dlq` */
export function createCommand(): Command {
  return new Command("dlq")
    .description("Lists and redrives jobs in the dead-letter queue.")
    .addCommand(listCommand())
    .addCommand(errorsCommand())
    .addCommand(redriveCommand())
    .addCommand(skipCommand());
}

function skipCommand(): Command {
  return clientCommand("skip", "Unblocks the keys of ordered limits that a dead job blocks.")
    .argument("<job>", "id of the job, which stays dead")
    .action(async (id: string, flags: ClientFlags) => {
      const { wasBlocking } = await useClient(flags, (client) => client.limits.skip(id));
      if (flags.json) return writeJson({ wasBlocking });
      await writeLine(`Job ${id} ${wasBlocking ? "no longer blocks its key" : "blocks no key"}.`);
    });
}

function listCommand(): Command {
  const command = new Command("list").description("Lists dead jobs with their errors.");
  withPageOptions(withClientOptions(withFilterOptions(command, [])));
  return command.action(async (flags: ClientFlags & FilterFlags & PageFlags) => {
    const filter = { ...filterOf(flags), states: ["dead"] } as const;
    await useClient(flags, (client) => printJobs(client, filter, flags, deadJobsText));
  });
}

function errorsCommand(): Command {
  const command = new Command("errors")
    .description("Counts dead jobs by task and error.")
    .option(
      "--limit <n>",
      `maximum number of lines to show, 1 to ${GROUPS_MAX}`,
      parseInteger(1, GROUPS_MAX),
      GROUPS_DEFAULT,
    );
  withClientOptions(withFilterOptions(command, []));
  return command.action(async (flags: ClientFlags & FilterFlags & { readonly limit: number }) => {
    const { groups, isPartial } = await useClient(flags, (client) =>
      client.errors(filterOf(flags), { limit: flags.limit }),
    );
    if (flags.json) return writeJson({ items: groups, isPartial });
    if (groups.length === 0) return note("No dead jobs.");
    await writeLine(errorGroupsText(groups));
    if (isPartial) note("There are more dead jobs: only the latest 100,000 were counted.");
    if (process.stderr.isTTY) {
      note(
        `"${hintText({ name: "dlq redrive", flags: { error: { blank: "fingerprint" } } }, flags)}" requeues one group.`,
      );
    }
  });
}

const GROUPS_DEFAULT = 50;
const GROUPS_MAX = 1_000;

type RedriveFlags = ClientFlags &
  FilterFlags &
  ManyFlags &
  RepairCountFlags & { readonly dryRun?: true };

function redriveCommand(): Command {
  const command = new Command("redrive")
    .description("Requeues a dead job, or all dead jobs that match a filter, with new attempts.")
    .argument("[job]", "id of the job")
    .option("--dry-run", "show what the redrive of one job would run in its run, and its warnings");
  withClientOptions(withManyOptions(withFilterOptions(withRepairCount(command), [])));
  return command.action(async (id: string | undefined, flags: RedriveFlags) => {
    if (id !== undefined && (flags.all || isFiltered(flags))) {
      throw usageError("Expected either the id of a job, or a filter or --all, got both.");
    }
    if (id === undefined && flags.repairCount !== undefined)
      throw usageError("Expected the id of a job with --repair-count.");
    if (flags.dryRun) return showPlan(id, flags);
    await useClient(flags, (client) =>
      id === undefined ? redriveMany(client, flags) : redriveOne(client, id, flags),
    );
  });
}

async function showPlan(id: string | undefined, flags: RedriveFlags): Promise<void> {
  if (id === undefined)
    throw usageError(
      `Expected the id of a job with --dry-run. A redrive by filter leaves out the jobs of runs. For a dry run that repairs many runs, use "${hintText({ name: "runs change retry" }, flags)}".`,
    );
  const plan = await useClient(flags, (client) =>
    client.planRedrive(id, { repairCount: flags.repairCount }),
  );
  if (flags.json) return writeView(plan);
  const isPlain = plan.isKnown && plan.stepCount === 0 && plan.warnings.length === 0;
  await writeLine(isPlain ? `Job ${id} can be redriven.` : retryPlanText(plan, "redrive"));
}

async function redriveOne(client: Client, id: string, flags: RedriveFlags): Promise<void> {
  // The redrive of a step repairs its run. A caller may be allowed to redrive jobs without reading jobs or runs.
  const { runId } = (await client.getJob(id).catch(() => undefined)) ?? {};
  const warnings = async (): Promise<ReadonlySet<string>> =>
    new Set(runId ? (await client.runs.get(runId).catch(() => undefined))?.warnings : []);
  const before = await warnings();
  await client.redrive(id, { repairCount: flags.repairCount });
  for (const text of (await warnings()).difference(before)) note(`warning: ${printable(text)}`);
  await (flags.json
    ? writeJson({ redrivenCount: 1, hasMore: false })
    : writeLine(`Job ${id} is back in its queue.`));
}

async function redriveMany(client: Client, flags: RedriveFlags): Promise<void> {
  let inDoubtCount = 0;
  let repairedCount = 0;
  const result = await changeMany(client, flags, {
    verb: "redrive",
    kind: "dead",
    done: "redriven",
    filter: { ...filterOf(flags), states: ["dead"] },
    cutOff: "finishedBefore",
    step: async (filter, jobsMax) => {
      const limit = Math.min(STEP_JOBS, jobsMax);
      const step = await client.redriveMany(filter, { limit });
      inDoubtCount = step.inDoubtCount ?? 0;
      repairedCount = step.repairedCount ?? 0;
      return { changedCount: step.redrivenCount, hasMore: step.hasMore };
    },
  });
  if (result === undefined) return;
  const { changedCount: redrivenCount, hasMore } = result;
  if (flags.json)
    return writeJson({
      redrivenCount,
      hasMore,
      ...(inDoubtCount > 0 && { inDoubtCount }),
      ...(repairedCount > 0 && { repairedCount }),
    });
  await writeLine(`Redriven: ${countText(redrivenCount, "job")}.`);
  if (repairedCount > 0)
    note(`Left out: ${countText(repairedCount, "job")} whose work a copy has taken over.`);
  if (inDoubtCount > 0)
    note(
      `Left out: ${countText(inDoubtCount, "job")} in doubt. If one had no effect, redrive it by its id.`,
    );
  else if (redrivenCount + repairedCount === 0)
    note(`For steps of runs, use "${hintText({ name: "runs change retry" }, flags)}".`);
  if (hasMore) note("There are more that match: repeat the command, or set a higher --limit.");
}
