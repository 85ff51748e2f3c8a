/** `--changed`, `--since` and `--shard`, which the tests, the gates and the downloads of CI understand alike. */
import { InvalidArgumentError, type Command } from "commander";

import { changedFiles } from "./changed-files.ts";
import { readSuites, selectSuites, withinBudget, type Selection } from "./select-suites.ts";
import { splitFiles } from "./split-files.ts";

const SHARDS_MAX = 1_000;
/** Of the budgets of what `--changed` selects for one machine. With the core and the gates, two slow cores stay below 90 minutes. */
const SELECTED_SECONDS_MAX = 7_000;

interface Shard {
  /** From 1. */
  readonly number: number;
  readonly count: number;
}

export interface SelectionFlags {
  readonly changed?: boolean;
  readonly since?: string;
  readonly shard?: Shard;
}

/** Adds the options of {@link SelectionFlags}. */
export function withSelectionFlags(command: Command): Command {
  return command
    .option("--changed", "of the slow files whose inputs have not changed lately, run only a fifth")
    .option("--since <revision>", "the same, for the changes since this revision")
    .option(
      "--shard <number/count>",
      "one of several equal parts of the test files, such as 2/4",
      parseShard,
    );
}

function parseShard(text: string): Shard {
  const [, number = 0, count = 0] = /^(\d+)\/(\d+)$/.exec(text)?.map(Number) ?? [];
  if (number >= 1 && number <= count && count <= SHARDS_MAX) return { number, count };
  throw new InvalidArgumentError(`Expected a shard from 1/N to N/N, with N at most ${SHARDS_MAX}.`);
}

/** The files that run, of those that could. */
export function filesToRun(
  candidates: readonly string[],
  selections: readonly Selection[],
  { number, count }: Shard = { number: 1, count: 1 },
): readonly string[] {
  const omitted = new Set(selections.flatMap((selection) => selection.omitted));
  const selected = candidates.filter((file) => !omitted.has(file));
  const own = new Set(splitFiles(selected, count)[number - 1]);
  return selected.filter((file) => own.has(file));
}

/** The decision for each suite; none if the flags ask for no selection. */
export async function selectionsOf(
  root: string,
  { changed, since, shard }: SelectionFlags,
): Promise<readonly Selection[]> {
  if (changed !== true && since === undefined) return [];
  const changes = await changedFiles(root, since);
  const selections = selectSuites(readSuites(root), changes);
  const isBounded = changes.kind === "known" && since === undefined && shard === undefined;
  return isBounded ? withinBudget(selections, changes.files, SELECTED_SECONDS_MAX) : selections;
}
