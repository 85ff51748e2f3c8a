/** `--changed` and `--since`, which the tests, the gates and the downloads of CI understand alike. */
import type { Command } from "commander";

import { changedFiles } from "./changed-files.ts";
import { selectSuites, type Selection } from "./select-suites.ts";

export interface SelectionFlags {
  readonly changed?: boolean;
  readonly since?: string;
}

/** Adds the options of {@link SelectionFlags}. */
export function withSelectionFlags(command: Command): Command {
  return command
    .option("--changed", "omit the heavy suites whose inputs have not changed lately")
    .option("--since <revision>", "the same, for the changes since this revision");
}

/** The decision for each suite; none if the flags ask for no selection. */
export async function selectionsOf(
  root: string,
  { changed, since }: SelectionFlags,
): Promise<readonly Selection[]> {
  if (changed !== true && since === undefined) return [];
  return selectSuites(root, await changedFiles(root, since));
}
