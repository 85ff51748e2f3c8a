/** How far the jobs with a tag are, until all have ended. */
import { setTimeout as sleep } from "node:timers/promises";

import { BatonError, type Client, type JobCounts, type JobFilter, type JobState } from "@baton/sdk";

import { countText } from "../../base/count-text.ts";
import { hintText } from "./hint-text.ts";
import { writeLine } from "./output.ts";
import { openProgress } from "./progress.ts";
import { printable } from "./terminal.ts";
import { CliError } from "../../base/shell/cli-error.ts";

const LOOK_EVERY_MS = 500;
/** The pause after a count is this multiple of its duration, so that a large count does not keep PostgreSQL busy. */
const PAUSE_FACTOR = 10;

/** @throws CliError job_failed when jobs are dead or cancelled at the end; BatonError job_not_found when there are none */
export async function watchProgress(
  client: Client,
  filter: JobFilter,
  tag: string,
  namespace: string,
): Promise<void> {
  let { counts, isPartial } = await client.countJobs(filter);
  if (totalOf(counts) === 0) {
    throw new BatonError("job_not_found", `No job has the tag ${JSON.stringify(tag)}.`, { tag });
  }
  const progress = openProgress({ label: printable(tag), unit: "jobs", total: totalOf(counts) });
  try {
    for (;;) {
      progress.update(endedOf(counts), { total: totalOf(counts), remark: remarkOf(counts) });
      if (endedOf(counts) === totalOf(counts)) break;
      const startedAtMs = performance.now();
      await sleep(LOOK_EVERY_MS);
      ({ counts, isPartial } = await client.countJobs(filter));
      await sleep((performance.now() - startedAtMs - LOOK_EVERY_MS) * PAUSE_FACTOR);
    }
  } finally {
    progress.end();
  }
  const more = isPartial ? " or more" : "";
  await writeLine(`${countText(totalOf(counts), "job")}${more}: ${remarkOf(counts)}.`);
  if (counts.dead + counts.cancelled === 0) return;
  throw new CliError(
    "job_failed",
    `Not all jobs succeeded. To see the errors, run: ${hintText({ name: "dlq errors", flags: { tag } }, { namespace })}`,
    { tag, state: counts.dead > 0 ? "dead" : "cancelled" },
  );
}

type Counts = JobCounts["counts"];

function totalOf(counts: Counts): number {
  return Object.values(counts).reduce((sum, count) => sum + count, 0);
}

function endedOf({ succeeded, dead, cancelled }: Counts): number {
  return succeeded + dead + cancelled;
}

const SHOWN_STATES: readonly JobState[] = [
  "succeeded",
  "dead",
  "cancelled",
  "running",
  "queued",
  "scheduled",
  "waiting",
];

function remarkOf(counts: Counts): string {
  return SHOWN_STATES.filter((state) => counts[state] > 0)
    .map((state) => `${counts[state].toLocaleString("en-US")} ${state}`)
    .join(", ");
}
