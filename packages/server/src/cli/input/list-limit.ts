/** `--limit` of commands that print the start of a list. */
import { Option } from "commander";

import { note } from "../output/output.ts";
import { parseInteger } from "./option-values.ts";

const LIST_MAX = 10_000;

export function limitOption(shownCount = 50, most = LIST_MAX): Option {
  return new Option("--limit <n>", "maximum number to show")
    .argParser(parseInteger(1, most))
    .default(shownCount);
}

/** The first items, and whether others follow. */
export async function take<Item>(
  items: AsyncIterable<Item>,
  limit: number,
): Promise<{ readonly items: readonly Item[]; readonly hasMore: boolean }> {
  const taken: Item[] = [];
  for await (const item of items) {
    if (taken.length === limit) return { items: taken, hasMore: true };
    taken.push(item);
  }
  return { items: taken, hasMore: false };
}

/** Follows the table of a list that {@link take} has cut, which would otherwise look complete. */
export function noteMore(): void {
  note("There are more: set a higher --limit.");
}
