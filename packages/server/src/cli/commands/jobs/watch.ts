import type { Client, Job, JobEvent } from "@baton/sdk";
import { JobFailedError } from "@baton/sdk";
import { Command } from "commander";

import { useClient, withClientOptions, type ClientFlags } from "../../client.ts";
import {
  filterOf,
  isFiltered,
  JOB_STATES,
  withFilterOptions,
  type FilterFlags,
} from "../../input/filter-options.ts";
import { parseInteger } from "../../input/option-values.ts";
import { watchProgress } from "../../output/batch-progress.ts";
import { jobJson, progressText, stateText } from "../../output/job-text.ts";
import {
  endWithReader,
  note,
  writeJsonLine,
  writeLine,
  writeViewLine,
} from "../../output/output.ts";
import { printable } from "../../output/terminal.ts";
import { clockText } from "../../output/time-text.ts";
import { warn } from "../../output/warnings.ts";
import { usageError } from "../../../base/shell/cli-error.ts";

type Flags = ClientFlags & FilterFlags & { readonly after?: number };

/** `baton watch` */
export function createCommand(): Command {
  const command = new Command("watch")
    .description(
      "Follows one job until it ends, the progress of all jobs with a tag, or all state changes of a filter.",
    )
    .argument("[job]", "id of the job (default: all jobs of the filter)")
    .option(
      "--after <sequence>",
      "with a filter: start after this event",
      parseInteger(0, Number.MAX_SAFE_INTEGER),
    );
  withClientOptions(withFilterOptions(command, JOB_STATES));
  return command.action(async (id: string | undefined, flags: Flags) => {
    if (id !== undefined && (isFiltered(flags) || flags.after !== undefined)) {
      throw usageError("Expected either the id of a job, or a filter or --after, got both.");
    }
    await useClient(flags, (client) =>
      id === undefined ? watchAll(client, flags) : watchOne(client, id, flags),
    );
  });
}

/** Ends as the job ends. */
async function watchOne(client: Client, id: string, flags: Flags): Promise<void> {
  // A watch waits for minutes for a server to come; a person should hear at once that there is none.
  await client.getJob(id);
  let last: Job | undefined;
  let shown = "";
  for await (const job of client.job(id).watch()) {
    last = job;
    const line = jobLine(job);
    if (flags.json) await writeViewLine(jobJson(job));
    else if (line !== shown) await writeLine(`${clockText(new Date())}  ${line}`);
    if (!flags.json) for (const { message } of job.holds) warn(message);
    shown = line;
  }
  if (last?.state === "dead" || last?.state === "cancelled") throw new JobFailedError(last);
}

function jobLine(job: Job): string {
  const attempt = `attempt ${job.attempt}`;
  const progress = job.progress === undefined ? "" : `  ${progressText(job.progress)}`;
  return `${stateText(job.state)}  ${printable(job.task)}  ${attempt}${progress}`;
}

async function watchAll(client: Client, flags: Flags): Promise<void> {
  endWithReader();
  const { tag, state, after, json } = flags;
  if (tag !== undefined && state === undefined && after === undefined && !json) {
    return watchProgress(client, filterOf(flags), tag, flags.namespace);
  }
  // This call only checks that a server answers, as in `watchOne`.
  await client.listJobs({}, { limit: 1 });
  if (!flags.json) note("Watching; Ctrl-C ends it.");
  for await (const event of client.watch(filterOf(flags), { afterSequence: flags.after })) {
    await (flags.json ? writeJsonLine(eventJson(event)) : writeLine(eventLine(event)));
  }
}

const STATE_CHARACTERS = 9;

function eventLine({ at, job }: JobEvent): string {
  const state = stateText(job.state) + " ".repeat(Math.max(0, STATE_CHARACTERS - job.state.length));
  const place = `${printable(job.task)} in ${printable(job.queue)}`;
  return `${clockText(at)}  ${job.id}  ${state}  ${place}, attempt ${job.attempt}`;
}

function eventJson({ job: { id: jobId, ...job }, ...event }: JobEvent): object {
  return { ...event, jobId, ...job };
}
