/** What Baton says in the end, read through the public API. */
import { setTimeout as sleep } from "node:timers/promises";

import type { Client, Tick } from "@baton/sdk";

import type { ListedJob, RecordedAttempt } from "./history.ts";
import type { GivenAttempt } from "./hold-faults.ts";
import { LIMITED_TASK, LOAD_TASK, PAUSED_TASK } from "./load-job.ts";

/** A job of the load, not of a workflow. */
export interface RecordedJob extends ListedJob {
  readonly task: string;
  readonly limitKey: string | undefined;
}

/** The API does not name the process of an attempt, so every recorded attempt gets this pid. */
export const ANY_PID = 0;
const PAGE = 1_000;
/** How many jobs are read at the same time. */
const READERS = 20;
const POLL_MS = 250;

export async function recordedJobs(client: Client, tag: string): Promise<readonly RecordedJob[]> {
  const all: RecordedJob[] = [];
  for (const task of [LOAD_TASK, LIMITED_TASK, PAUSED_TASK]) {
    let cursor: string | undefined;
    do {
      const page = await client.listJobs(
        { tag, task },
        { limit: PAGE, cursor, includePayloads: true },
      );
      for (const { id, state, attempt, input } of page.jobs) {
        const { number, limitKey, place } = partsOf(input);
        // Steps of workflows have checks of their own.
        if (place !== undefined) continue;
        all.push({ id, task, state, attempt, number: Number(number), limitKey });
      }
      cursor = page.nextCursor;
    } while (cursor !== undefined);
  }
  return all;
}

function partsOf(input: unknown): Readonly<Partial<Record<string, string>>> {
  if (typeof input !== "object" || input === null) return {};
  return Object.fromEntries(Object.entries(input).map(([name, value]) => [name, String(value)]));
}

/**
 * Attempts are read job by job, which takes minutes for tens of thousands. Of jobs that succeeded at the first attempt the list tells the
 * same, so only one in this number is looked at.
 */
const SAMPLE = 20;

export async function recordedAttempts(
  client: Client,
  jobs: readonly RecordedJob[],
): Promise<readonly (RecordedAttempt & GivenAttempt)[]> {
  const attempts: (RecordedAttempt & GivenAttempt)[] = [];
  const isTold = ({ task, state, attempt }: RecordedJob, index: number): boolean =>
    task !== PAUSED_TASK && state === "succeeded" && attempt === 1 && index % SAMPLE !== 0;
  for (const { id: jobId } of jobs.filter(isTold)) {
    attempts.push({ jobId, attempt: 1, outcome: "succeeded", leasedAt: undefined, pid: ANY_PID });
  }
  const rest = jobs.filter((job, index) => !isTold(job, index)).map(({ id }) => id);
  return [...attempts, ...(await attemptsOf(client, new Set(rest)))];
}

/** All attempts of these jobs. */
export async function attemptsOf(
  client: Client,
  jobIds: ReadonlySet<string>,
): Promise<readonly (RecordedAttempt & GivenAttempt)[]> {
  const attempts: (RecordedAttempt & GivenAttempt)[] = [];
  const rest = jobIds.values();
  const read = async (): Promise<void> => {
    for (const id of rest) {
      for (const { attempt, outcome, leasedAt } of (await client.getJob(id)).attempts) {
        attempts.push({ jobId: id, attempt, outcome, leasedAt, pid: ANY_PID });
      }
    }
  };
  await Promise.all(Array.from({ length: READERS }, read));
  return attempts;
}

/** Everything up to an instant, oldest first, as soon as there is a later tick or the time is up. */
export async function ledgerUntil(
  client: Client,
  name: string,
  untilMs: number,
  waitMsMax: number,
): Promise<readonly Tick[]> {
  const deadlineMs = performance.now() + waitMsMax;
  for (;;) {
    const ticks: Tick[] = [];
    for await (const tick of client.schedules.ticks(name)) ticks.push(tick);
    const isPast = ticks.some((tick) => tick.nominalAt.getTime() > untilMs);
    if (isPast || performance.now() > deadlineMs) return ticks.reverse();
    await sleep(POLL_MS);
  }
}
