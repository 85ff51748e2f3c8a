/** Cancel and redrive of many jobs by filter: how many, really, and then in bounded steps with progress. */
import { createInterface } from "node:readline/promises";

import type { Client, JobCounts, JobFilter, JobKindCount } from "@baton/sdk";
import type { Command } from "commander";

import { filterText, isFiltered, type FilterFlags } from "./input/filter-options.ts";
import { parseInteger } from "./input/option-values.ts";
import { jobKindsText } from "./output/job-kinds-text.ts";
import { note } from "./output/output.ts";
import { openProgress } from "./output/progress.ts";
import { usageError } from "../base/shell/cli-error.ts";
import { cutOffAt, type CutOff } from "../base/time/cut-off.ts";

/** Options of {@link withManyOptions}. */
export interface ManyFlags {
  readonly all?: true;
  readonly yes?: true;
  readonly limit: number;
}

const LIMIT_DEFAULT = 10_000;
const LIMIT_MAX = 10_000_000;
/** Jobs changed by one call: short transactions, and progress that moves. */
export const STEP_JOBS = 1_000;
/** Servers count no further. */
const COUNT_MAX = 1_000_000;

/** Adds `--all`, `--yes` and `--limit`. */
export function withManyOptions(command: Command): Command {
  return withScopeOptions(command).option(
    "--limit <n>",
    `maximum number of jobs to change, 1 to ${LIMIT_MAX}`,
    parseInteger(1, LIMIT_MAX),
    LIMIT_DEFAULT,
  );
}

/** Adds `--all` and `--yes`. */
export function withScopeOptions(command: Command): Command {
  return command
    .option("--all", "all eligible jobs, instead of a filter")
    .option("--yes", "do not ask for confirmation");
}

/** What {@link changeMany} needs to know of a command. */
export interface ManyChange {
  readonly verb: string;
  /** Example: `dead`, for `dead jobs of queue mail`. */
  readonly kind: string;
  /** Example: `redriven`, for `12 of 40 jobs redriven`. */
  readonly done: string;
  readonly filter: JobFilter;
  /** The bound of the filter that keeps out the jobs which come to match after the count. */
  readonly cutOff: CutOff;
  /** Changes some jobs, at most so many. */
  readonly step: (
    filter: JobFilter,
    jobsMax: number,
  ) => Promise<{ readonly changedCount: number; readonly hasMore: boolean }>;
}

/** What came of it. */
export interface ManyResult {
  readonly changedCount: number;
  /** Jobs that match are left, because of `--limit`. */
  readonly hasMore: boolean;
}

/**
 * Counts, asks, and changes the counted jobs step by step. A job that comes to match meanwhile is left alone. Otherwise a redriven job that
 * dies again would be redriven twice, in place of one that was counted.
 *
 * @returns undefined when the answer was no
 */
export async function changeMany(
  client: Client,
  flags: FilterFlags & ManyFlags,
  change: ManyChange,
): Promise<ManyResult | undefined> {
  requireScope(flags, change.verb, "the id of a job, a filter");
  const counts = await client.countJobs(change.filter, { includeKinds: true });
  const counted = await confirmed(flags, change, counts);
  if (counted === undefined) return undefined;
  const { countedAt } = counts;
  const filter = countedAt ? cutOffAt(change.filter, change.cutOff, countedAt) : change.filter;
  if (counted === 0) return { changedCount: 0, hasMore: false };
  const most = counted < COUNT_MAX ? Math.min(flags.limit, counted) : flags.limit;
  const progress = openProgress({
    label: change.done,
    unit: "jobs",
    total: counted < COUNT_MAX ? most : undefined,
  });
  let changedCount = 0;
  let hasMore = true;
  try {
    while (hasMore && changedCount < most) {
      const step = await change.step(filter, most - changedCount);
      changedCount += step.changedCount;
      hasMore = step.hasMore;
      progress.update(changedCount);
    }
  } finally {
    progress.end();
  }
  return { changedCount, hasMore: hasMore && changedCount >= flags.limit };
}

/** Counts the jobs that match, and asks unless there are none. @returns undefined when the answer was no */
export async function confirmedCount(
  client: Client,
  flags: FilterFlags & ManyFlags,
  change: Question,
): Promise<number | undefined> {
  return confirmed(
    flags,
    change,
    await client.countJobs(change.filter, { includeKinds: !flags.yes }),
  );
}

async function confirmed(
  flags: FilterFlags & ManyFlags,
  change: Question,
  { counts, kinds = [] }: JobCounts,
): Promise<number | undefined> {
  const counted = Object.values(counts).reduce((sum, count) => sum + count, 0);
  return counted === 0 || (await isConfirmed(flags, change, { counted, kinds }))
    ? counted
    : undefined;
}

type Question = Pick<ManyChange, "verb" | "kind" | "filter">;

/** Demands either a filter or `--all`. @param expected what the command takes besides `--all` */
export function requireScope(
  flags: FilterFlags & Pick<ManyFlags, "all">,
  verb: string,
  expected: string,
): void {
  if (flags.all && isFiltered(flags)) {
    throw usageError(`Expected either --all or a filter to ${verb} by, got both.`);
  }
  if (flags.all || isFiltered(flags)) return;
  throw usageError(
    `Expected ${expected} such as --queue or --task, or --all, got none of them, ` +
      `and will not ${verb} everything by accident.`,
  );
}

async function isConfirmed(
  flags: FilterFlags & ManyFlags,
  change: Question,
  { counted, kinds }: { readonly counted: number; readonly kinds: readonly JobKindCount[] },
): Promise<boolean> {
  const what = `${change.verb} ${filterText(flags, change.kind)} (${atMost(Math.min(counted, flags.limit))})`;
  if (flags.yes) return true;
  const matches = jobKindsText(kinds, change.verb === "redrive");
  if (!process.stdin.isTTY) {
    const message = `This would ${what}. Expected --yes, because the session is not interactive.`;
    throw usageError(`${message} The filter matches ${matches.join("; ")}.`);
  }
  note(["The filter matches:", ...matches].join("\n  "));
  const terminal = createInterface({ input: process.stdin, output: process.stderr });
  try {
    const answer = await terminal.question(`${what[0]?.toUpperCase()}${what.slice(1)}? [y/N] `);
    if (/^y(es)?$/i.test(answer.trim())) return true;
    note("Nothing was changed.");
    return false;
  } finally {
    terminal.close();
  }
}

function atMost(count: number): string {
  return count >= COUNT_MAX ? `${COUNT_MAX} or more` : String(count);
}
