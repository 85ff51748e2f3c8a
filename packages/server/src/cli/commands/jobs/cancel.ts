import type { Client, JobFilter } from "@baton/sdk";
import { Command } from "commander";

import { changeMany, STEP_JOBS, withManyOptions, type ManyFlags } from "../../change-many.ts";
import { useClient, withClientOptions, type ClientFlags } from "../../client.ts";
import {
  filterOf,
  isFiltered,
  JOB_STATES,
  withFilterOptions,
  type FilterFlags,
} from "../../input/filter-options.ts";
import { countText } from "../../../base/count-text.ts";
import { note, writeJson, writeLine } from "../../output/output.ts";
import { usageError } from "../../../base/shell/cli-error.ts";

type Flags = ClientFlags & FilterFlags & ManyFlags & { readonly reason?: string };

const UNFINISHED = JOB_STATES.slice(0, 4);
/** What a server changes by one call. */
const CALL_JOBS_MAX = 10_000;

/** `baton cancel` */
export function createCommand(): Command {
  const command = new Command("cancel")
    .description(
      "Cancels a job, or all unfinished jobs that match a filter. Running handlers are aborted.",
    )
    .argument("[job]", "id of the job")
    .option("--reason <text>", "shown with the jobs");
  withClientOptions(withManyOptions(withFilterOptions(command, UNFINISHED)));
  return command.action(async (id: string | undefined, flags: Flags) => {
    if (id !== undefined && (flags.all || isFiltered(flags))) {
      throw usageError("Expected either the id of a job, or a filter or --all, got both.");
    }
    await useClient(flags, (client) =>
      id === undefined ? cancelMany(client, flags) : cancelOne(client, id, flags),
    );
  });
}

async function cancelOne(client: Client, id: string, flags: Flags): Promise<void> {
  const state = await client.job(id).cancel(flags.reason);
  if (flags.json) return writeJson({ id, state });
  await writeLine(
    state === "cancelled"
      ? `Job ${id} is cancelled.`
      : `Job ${id} is running; cancellation was requested.`,
  );
}

async function cancelMany(client: Client, flags: Flags): Promise<void> {
  const states = flags.state ?? UNFINISHED;
  const told = { cancelledCount: 0, requestedCount: 0, hasMore: false };
  const cancel = async (filter: JobFilter, limit: number) => {
    const step = await client.cancelMany(filter, { limit, reason: flags.reason });
    told.cancelledCount += step.cancelledCount;
    told.requestedCount += step.requestedCount;
    return { changedCount: step.cancelledCount + step.requestedCount, hasMore: step.hasMore };
  };
  const pending = states.filter((state) => state !== "running");
  let isPendingLeft = pending.length > 0;
  const result = await changeMany(client, flags, {
    verb: "cancel",
    kind: "unfinished",
    done: "cancelled",
    filter: { ...filterOf(flags), states },
    cutOff: "createdBefore",
    step: async (filter, jobsMax) => {
      if (isPendingLeft) {
        const step = await cancel({ ...filter, states: pending }, Math.min(STEP_JOBS, jobsMax));
        isPendingLeft = step.hasMore;
        return { ...step, hasMore: step.hasMore || states.includes("running") };
      }
      // Running jobs get a single call. They match the filter until they have stopped, so a further call would find them again.
      const step = await cancel(
        { ...filter, states: ["running"] },
        Math.min(CALL_JOBS_MAX, jobsMax),
      );
      told.hasMore = step.hasMore;
      return { ...step, hasMore: false };
    },
  });
  if (result === undefined) return;
  const { cancelledCount, requestedCount } = told;
  const hasMore = told.hasMore || result.hasMore;
  if (flags.json) return writeJson({ cancelledCount, requestedCount, hasMore });
  await writeLine(`Cancelled: ${countText(cancelledCount, "job")}.`);
  if (requestedCount > 0) {
    await writeLine(`Cancellation requested: ${countText(requestedCount, "running job")}.`);
  }
  if (hasMore) note("There are more that match: repeat the command, or set a higher --limit.");
}
