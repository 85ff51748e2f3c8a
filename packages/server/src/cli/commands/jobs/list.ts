import type { Client, Job, JobFilter, ListOptions } from "@baton/sdk";
import { Command } from "commander";

import { useClient, withClientOptions, type ClientFlags } from "../../client.ts";
import {
  filterOf,
  JOB_STATES,
  withFilterOptions,
  type FilterFlags,
} from "../../input/filter-options.ts";
import { parseInteger } from "../../input/option-values.ts";
import { jobJson, jobsText } from "../../output/job-text.ts";
import { endWithReader, note, writeLine, writeView, writeViewLine } from "../../output/output.ts";
import { commandName } from "../../output/terminal.ts";

/** Options of {@link withPageOptions}. */
export interface PageFlags {
  readonly limit: number;
  readonly cursor?: string;
  readonly all?: true;
  readonly payloads?: true;
}

const LIMIT_DEFAULT = 50;
/** What a server puts on one page at most. */
const PAGE_JOBS_MAX = 1_000;
/** Rows that are laid out together when there is no end in sight. */
const BLOCK_JOBS = 200;

/** `baton list` */
export function createCommand(): Command {
  const command = new Command("list").description(
    "Lists jobs, newest first. The succeeded and cancelled jobs that ran durable functions show only with --task, --all or --json.",
  );
  withPageOptions(withClientOptions(withFilterOptions(command, JOB_STATES)));
  return command.action(async (flags: ClientFlags & FilterFlags & PageFlags) => {
    // A function leaves a job each time that it resumes, and those would fill the page. Scripts, which read JSON, get every job.
    const page = { ...flags, hideEndedFunctions: !flags.json };
    await useClient(flags, (client) => printJobs(client, filterOf(flags), page, jobsText));
  });
}

/** Adds `--limit`, `--cursor`, `--all` and `--payloads`. */
export function withPageOptions(command: Command): Command {
  return command
    .option(
      "--limit <n>",
      `maximum number of jobs to show, 1 to ${PAGE_JOBS_MAX}`,
      parseInteger(1, PAGE_JOBS_MAX),
      LIMIT_DEFAULT,
    )
    .option("--cursor <cursor>", "continue an earlier list")
    .option("--all", "show all jobs; with --json, one line per job")
    .option("--payloads", "with --json: include inputs and results");
}

/** Prints one page of jobs, or all of them. */
export async function printJobs(
  client: Client,
  filter: JobFilter,
  flags: ClientFlags & PageFlags & Pick<ListOptions, "hideEndedFunctions">,
  text: (jobs: readonly Job[]) => string,
): Promise<void> {
  const includePayloads = flags.payloads ?? false;
  if (flags.all) {
    endWithReader();
    const jobs = client.jobs(filter, { includePayloads });
    return flags.json ? printLines(jobs) : printBlocks(jobs, text);
  }
  const { limit, cursor, hideEndedFunctions } = flags;
  const page = await client.listJobs(filter, {
    limit,
    cursor,
    includePayloads,
    hideEndedFunctions,
  });
  if (flags.json) {
    return writeView({
      items: page.jobs.map(jobJson),
      nextCursor: page.nextCursor,
      searchedBackTo: page.searchedBackTo,
    });
  }
  if (page.jobs.length === 0 && page.nextCursor === undefined) return note("No jobs.");
  if (page.jobs.length === 0) {
    return note(
      `None found so far. To continue the search, add --all, or --cursor ${page.nextCursor}`,
    );
  }
  await writeLine(text(page.jobs));
  if (page.nextCursor !== undefined) {
    note(`There are more: add --all, or --cursor ${page.nextCursor}`);
  }
}

async function printLines(jobs: AsyncIterable<Job>): Promise<void> {
  for await (const job of jobs) await writeViewLine(jobJson(job));
}

async function printBlocks(
  jobs: AsyncIterable<Job>,
  text: (jobs: readonly Job[]) => string,
): Promise<void> {
  let block: Job[] = [];
  let count = 0;
  for await (const job of jobs) {
    block.push(job);
    count += 1;
    if (block.length < BLOCK_JOBS) continue;
    await writeLine(text(block));
    block = [];
  }
  if (block.length > 0) await writeLine(text(block));
  note(count === 0 ? "No jobs." : `${count} jobs. "${commandName()} status <job>" shows one.`);
}
