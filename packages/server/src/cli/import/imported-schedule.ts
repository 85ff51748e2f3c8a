/** What the imports of schedules share. */
import { BatonError, type Client, type Schedule } from "@baton/sdk";

import { checkName } from "../../base/names.ts";
import type { FileProblem, Place } from "../../config/definition-file.ts";
import { NO_KINDS } from "../../schedules/domain/custom-ticks.ts";
import { checkSchedule } from "../../schedules/domain/schedule-spec.ts";
import type { ScheduleEntry } from "../../schedules/domain/schedules-file.ts";
import { usageError } from "../../base/shell/cli-error.ts";

export interface ImportedSchedule {
  /** As `baton schedules apply` reads it. */
  readonly entry: ScheduleEntry;
  readonly place: Place;
}

/** @throws CliError invalid_usage */
export function checkSource(source: string): void {
  const problem = checkName("--source", source);
  if (problem !== undefined) throw usageError(problem.message);
}

/** What a server would refuse, by the server's own check. A dry run and an import both call it. */
export function problemsOf(
  file: string,
  { entry, place }: ImportedSchedule,
): readonly FileProblem[] {
  const job = { ...entry.job, input: JSON.stringify(entry.job.input) };
  const checked = checkSchedule({ ...entry, job }, [], { kinds: NO_KINDS });
  return checked.kind === "schedule"
    ? []
    : checked.problems.map(({ message }) => ({ file, ...place, message }));
}

/** A schedule would take `${…}` for a reference to its tick or to a secret. */
export function withoutReferences(text: string): string {
  return text.split("${").join("$${");
}

export async function presentSchedules(
  client: Client,
  namePrefix: string,
): Promise<readonly Schedule[]> {
  try {
    return await Array.fromAsync(client.schedules.list({ namePrefix }));
  } catch (error) {
    // The first schedule creates its namespace.
    if (error instanceof BatonError && error.code === "namespace_not_found") return [];
    throw error;
  }
}
