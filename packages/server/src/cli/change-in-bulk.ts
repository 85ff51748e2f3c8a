/** What `jobs change` and `jobs delete` do with a filter: count, ask, begin a bulk change, and wait for it. */
import type { BulkChange, Client, JobFilter, JobState } from "@baton/sdk";

import { countText } from "../base/count-text.ts";
import { CliError, usageError } from "../base/shell/cli-error.ts";
import { confirmedCount, requireScope, type ManyFlags } from "./change-many.ts";
import type { ClientFlags } from "./client.ts";
import { filterOf, isFiltered, type FilterFlags } from "./input/filter-options.ts";
import { note, writeJson, writeLine } from "./output/output.ts";
import { quarantineText } from "./output/quarantine-text.ts";
import { printable } from "./output/terminal.ts";

export interface BulkFlags extends ClientFlags, FilterFlags, Omit<ManyFlags, "limit"> {
  readonly reason?: string;
}

interface BulkCommand {
  readonly verb: string;
  /** Example: `finished`, for `finished jobs of queue mail`. */
  readonly kind: string;
  /** Example: `Deleted`, for `Deleted: 12 jobs.` */
  readonly done: string;
  /** Those that it applies to, unless `--state` names fewer. */
  readonly states: readonly JobState[];
  readonly begin: (filter: JobFilter) => Promise<BulkChange>;
}

/** Demands exactly one of a job, a filter and `--all`. */
export function requireJobOrFilter(id: string | undefined, flags: BulkFlags, verb: string): void {
  if (id === undefined) return requireScope(flags, verb, "the id of a job, a filter");
  if (flags.all || isFiltered(flags))
    throw usageError("Expected either the id of a job, or a filter or --all, got both.");
}

export async function changeInBulk(
  client: Client,
  flags: BulkFlags,
  command: BulkCommand,
): Promise<void> {
  const filter: JobFilter = { states: command.states, ...filterOf(flags) };
  const counted = await confirmedCount(
    client,
    { ...flags, limit: Number.POSITIVE_INFINITY },
    { ...command, filter },
  );
  if (counted === undefined) return;
  // Nothing was confirmed, so jobs that have matched since the count must stay as they are.
  if (counted === 0 && !flags.yes)
    return print({ changedCount: 0, skippedCount: 0, skipped: [] }, flags, command);
  const { id } = await command.begin(filter);
  if (!flags.json) note(`Bulk change ${id} has begun. It continues if you stop this command.`);
  const over = await client.bulkChanges.wait(id);
  await print(over, flags, command);
  if (over.state === "stopped")
    throw new CliError("change_refused", `Bulk change ${id} was stopped before its last job.`);
}

async function print(
  {
    changedCount,
    skippedCount,
    skipped,
  }: Pick<BulkChange, "changedCount" | "skippedCount" | "skipped">,
  flags: BulkFlags,
  { done }: BulkCommand,
): Promise<void> {
  if (flags.json) return writeJson({ changedCount, skippedCount, skipped });
  await writeLine(`${done}: ${countText(changedCount, "job")}.`);
  const needsErasure = skipped.some(({ reason }) => reason === "needs_erasure");
  if (skippedCount > 0)
    await writeLine(`Skipped: ${countText(skippedCount, needsErasure ? "item" : "job")}.`);
  for (const one of skipped) await writeLine(`Skipped ${skippedText(one)}`);
  if (needsErasure)
    note(
      "Other work has this tag, or was started by it. To delete that too, use: baton erase --tag TAG",
    );
}

/** Example: `event user.created 7: shared`. */
export function skippedText({ kind, name, jobId, reason }: BulkChange["skipped"][number]): string {
  return printable(`${[kind, name, jobId].filter(Boolean).join(" ")}: ${quarantineText(reason)}`);
}
