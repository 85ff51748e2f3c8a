/** Which jobs: options of every command that takes a filter. */
import type { JobFilter, JobState } from "@baton/sdk";
import type { Command } from "commander";

import { parseChoices, parseInstantOrAge } from "./option-values.ts";
import { withoutAbsent } from "./without-absent.ts";

export const JOB_STATES: readonly JobState[] = [
  "waiting",
  "scheduled",
  "queued",
  "running",
  "succeeded",
  "dead",
  "cancelled",
];

/** Options of {@link withFilterOptions}. */
export interface FilterFlags {
  readonly state?: readonly JobState[];
  readonly queue?: string;
  readonly task?: string;
  readonly tag?: string;
  readonly createdAfter?: Date;
  readonly createdBefore?: Date;
  readonly error?: string;
  readonly retrying?: boolean;
  readonly sourceVersion?: string;
  readonly finishedAfter?: Date;
  readonly finishedBefore?: Date;
}

/**
 * Adds the options of a filter.
 *
 * @param states those that make sense; empty: the command itself decides on the state
 */
export function withFilterOptions(command: Command, states: readonly JobState[]): Command {
  if (states.length > 0) {
    command.option(
      "--state <states>",
      `only jobs in one of these states, separated by commas: ${states.join(", ")}`,
      parseChoices(states),
    );
  }
  if (states.includes("scheduled")) {
    command
      .option("--retrying", "only unfinished jobs that have had a failed or lost attempt")
      .option("--no-retrying", "only the other jobs, such as those that were delayed on purpose");
  }
  return command
    .option("--queue <name>", "only jobs of this queue")
    .option("--task <name>", "only jobs of this task")
    .option("--tag <tag>", "only jobs with this tag")
    .option("--source-version <version>", "only jobs with an attempt on this application version")
    .option(
      "--created-after <time>",
      "only jobs submitted after this time, or within this age such as 15m",
      parseInstantOrAge,
    )
    .option(
      "--created-before <time>",
      "only jobs submitted before this time, or longer ago than this age",
      parseInstantOrAge,
    )
    .option(
      "--error <code>",
      "only jobs whose latest error has this code, or those of this fingerprint",
    )
    .option(
      "--finished-after <time>",
      "only jobs that ended after this time, or within this age",
      parseInstantOrAge,
    )
    .option(
      "--finished-before <time>",
      "only jobs that ended before this time, or longer ago than this age",
      parseInstantOrAge,
    );
}

/** The filter that the options say. */
export function filterOf(flags: FilterFlags): JobFilter {
  return withoutAbsent({
    states: flags.state,
    queue: flags.queue,
    task: flags.task,
    tag: flags.tag,
    createdAfter: flags.createdAfter,
    createdBefore: flags.createdBefore,
    errorCode: flags.error,
    isRetrying: flags.retrying,
    version: flags.sourceVersion,
    finishedAfter: flags.finishedAfter,
    finishedBefore: flags.finishedBefore,
  });
}

/** Whether the options leave any job out. */
export function isFiltered(flags: FilterFlags): boolean {
  return Object.values(filterOf(flags)).some((value) => value !== undefined);
}

/** The filter for people, for example `dead jobs of queue mail`. */
export function filterText(flags: FilterFlags, kind: string): string {
  const parts = [`${flags.state === undefined ? kind : flags.state.join(" or ")} jobs`];
  if (flags.task !== undefined) parts.push(`of task ${flags.task}`);
  if (flags.queue !== undefined) parts.push(`of queue ${flags.queue}`);
  if (flags.tag !== undefined) parts.push(`with tag ${flags.tag}`);
  if (flags.createdAfter !== undefined) {
    parts.push(`accepted after ${flags.createdAfter.toISOString()}`);
  }
  if (flags.createdBefore !== undefined) {
    parts.push(`accepted before ${flags.createdBefore.toISOString()}`);
  }
  if (flags.error !== undefined) parts.push(`with error ${flags.error}`);
  if (flags.sourceVersion !== undefined) parts.push(`tried on version ${flags.sourceVersion}`);
  if (flags.retrying !== undefined) parts.push(`that are ${flags.retrying ? "" : "not "}retrying`);
  if (flags.finishedAfter !== undefined) {
    parts.push(`ended after ${flags.finishedAfter.toISOString()}`);
  }
  if (flags.finishedBefore !== undefined) {
    parts.push(`ended before ${flags.finishedBefore.toISOString()}`);
  }
  return parts.join(" ");
}
