/**
 * Tortures a cluster, and judges what it did: nothing is asserted while it runs. What callers were told, what handlers wrote down,
 * and what Baton says in the end must fit together.
 */
import { setTimeout as sleep } from "node:timers/promises";

import type { Client } from "@baton/sdk";

import { BAD_ITEMS, plantBadItems } from "./bad-items.ts";
import { usageError } from "../cli/failure.ts";
import { countText } from "../cli/output/count-text.ts";
import { driveOrders } from "./effects/order-runs.ts";
import { planFaults, possibleFaults, type Faults, type Victims } from "./faults.ts";
import { handlerTimes, withoutHaltedTime, type Halt } from "./handler-times.ts";
import { checkHistory } from "./history.ts";
import { limitFaults, pauseFaults } from "./hold-faults.ts";
import { Interventions } from "./interventions.ts";
import type { JournalReader } from "./journal.ts";
import { driveLaws } from "./laws/drive-laws.ts";
import { PAUSED_TASK, PERMITS, TICK_TASK } from "./load-job.ts";
import { Load } from "./load.ts";
import { driveModelRuns } from "./model-runs.ts";
import { ANY_PID, ledgerUntil, recordedAttempts, recordedJobs } from "./recorded.ts";
import { runFaults } from "./run-faults.ts";
import { tickFaults } from "./tick-faults.ts";
import { TorturedRuns } from "./tortured-runs.ts";

export interface TortureOptions extends TortureRun {
  readonly client: Client;
  readonly victims: Victims;
  /** Grows while processes are halted. */
  readonly halts: readonly Halt[];
}

/** What a torture of one installation and one of several have in common. */
export interface TortureRun {
  readonly journals: JournalReader;
  readonly seed: number;
  readonly durationMs: number;
  /** It ends earlier after this number of faults. */
  readonly faultsMax?: number | undefined;
  readonly ratePerSecond: number;
  /** Only faults whose name contains this. @default all that are possible */
  readonly only?: string | undefined;
  /** Told each fault, and what is waited for. */
  readonly say: (text: string) => void;
}

export interface Verdict {
  readonly violations: readonly string[];
  readonly acceptedCount: number;
  readonly attemptCount: number;
  readonly runCount: number;
  readonly tickCount: number;
  readonly faultCount: number;
  /** How many cases each law of ordered jobs, batches and app events was checked in. */
  readonly checkCounts: ReadonlyMap<string, number>;
  /** Submissions that failed, by error code. */
  readonly failures: ReadonlyMap<string, number>;
  /** Of cancellations, signals and so on. */
  readonly otherFailures: ReadonlyMap<string, number>;
}

/** All that was accepted has ended by then, or it hangs. */
const QUIET_MS_MAX = 180_000;
const POLL_MS = 500;
const SAY_AGAIN_MS = 10_000;
/** A worker's, which here is the SDK's default. */
export const LEASE_MS = 7_000;
const TICK_MS = 1_000;
const SCHEDULES = 5;
/** Among this number of jobs there is one that is cancelled, one that dies, one with a limit, and one whose queue is paused. */
const JOBS_PER_INTERVENTION = 10;
const JOBS_PER_RUN = 40;
/** Limits let only a few of these run at a time. More would not end in time, and look as if they were stuck. */
const INTERVENTIONS_PER_SECOND_MAX = 5;
const RUNS_PER_SECOND_MAX = 3;
const GENERATED_RUNS_AT_ONCE_MAX = 10;
const SCENARIOS_AT_ONCE = 2;

/** @throws Error when no fault is possible */
export async function torture(options: TortureOptions): Promise<Verdict> {
  const { client, journals, halts, seed, ratePerSecond, say } = options;
  const tag = `torture-${seed}-${Date.now()}`;
  const ofBadItems: (readonly string[])[] = [];
  const plant = async (): Promise<void> => {
    const planting = { client, tag, database: options.victims.database, failures: runs.failures };
    ofBadItems.push(await plantBadItems(planting, `${tag}-planted-${ofBadItems.length}`));
  };
  const faults = chooseFaults(
    new Map([...possibleFaults(options.victims), [BAD_ITEMS, plant]]),
    options,
  );
  const schedules = await startSchedules(client, tag);
  const inFlightMax = ratePerSecond * 5;
  const load = new Load({ client, seed, ratePerSecond, inFlightMax, tags: [tag] });
  const others = new Interventions({
    client,
    seed,
    tag,
    ratePerSecond: Math.min(ratePerSecond / JOBS_PER_INTERVENTION, INTERVENTIONS_PER_SECOND_MAX),
  });
  const runs = new TorturedRuns({
    client,
    tag,
    ratePerSecond: Math.min(ratePerSecond / JOBS_PER_RUN, RUNS_PER_SECOND_MAX),
  });
  await runs.start();
  load.start();
  others.start();
  let isHurting = true;
  const stuck = new AbortController();
  const driving = {
    client,
    failures: runs.failures,
    directory: journals.directory,
    seed,
    tag,
    concurrency: Math.min(Math.ceil(ratePerSecond / 10), GENERATED_RUNS_AT_ONCE_MAX),
    hasMore: () => isHurting,
    signal: stuck.signal,
  };
  const generated = driveModelRuns(driving);
  const functions = driveOrders({
    ...driving,
    hasDurable: true,
    concurrency: Math.ceil(driving.concurrency / 2),
  });
  const scenarios = driveLaws({
    ...driving,
    address: options.victims.serverProxies.map(({ address }) => address).join(","),
    concurrency: SCENARIOS_AT_ONCE,
  });
  let faultCount: number;
  try {
    faultCount = await hurt(faults, options);
  } finally {
    isHurting = false;
    setTimeout(() => stuck.abort(), QUIET_MS_MAX).unref();
    say("waiting until every call is answered");
    await Promise.all([load.stop(), others.stop(), runs.stop(), generated, functions, scenarios]);
  }
  say("waiting until everything has ended");
  await untilQuiet(client, tag, say, async () => {
    await others.finish();
    return runs.finish();
  });
  say("waiting for the last ticks of schedules");
  const ledgers = await Promise.all(
    schedules.map((name) => ledgerUntil(client, name, Date.now(), QUIET_MS_MAX)),
  );
  for (const name of schedules) await client.schedules.delete(name);
  for (let hasMore = true; hasMore;) ({ hasMore } = await client.cancelMany({ task: TICK_TASK }));

  say("reading the jobs");
  const jobs = await recordedJobs(client, tag);
  say(`reading the attempts of ${countText(jobs.length, "job")}`);
  const attempts = await recordedAttempts(client, jobs);
  const journal = withoutHaltedTime(journals.read(), halts, LEASE_MS);
  say("reading the runs");
  const recordedRuns = await runs.recorded(journal);
  const [model, orders, laws] = await Promise.all([generated, functions, scenarios]);
  say("checking the history");
  const acknowledged = [...load.acknowledged, ...others.acknowledged];
  const ofRuns = new Set(
    journal.flatMap(({ jobId, place }) => (place === undefined ? [] : [jobId])),
  );
  const violations = checkHistory({
    acknowledged,
    listed: jobs.map((job) => ({ ...job, mayEndAs: others.endsOf(job.id) })),
    liveIds: [],
    finishedIds: jobs.map(({ id }) => id),
    attempts,
    journal: journal.filter(({ jobId }) => !ofRuns.has(jobId)),
    // Any worker may have been cut off for longer than its lease.
    killedPids: new Set([ANY_PID]),
    leaseMs: LEASE_MS,
  });
  const times = handlerTimes(journal);
  const keys = jobs.flatMap(({ id, limitKey }) =>
    limitKey === undefined ? [] : [[id, limitKey] as const],
  );
  const pausable = new Set(jobs.filter(({ task }) => task === PAUSED_TASK).map(({ id }) => id));
  const ofPausable = attempts.filter(({ jobId }) => pausable.has(jobId));
  return {
    violations: [
      ...violations.map(({ rule, jobId, what }) => `${rule}: job ${jobId}: ${what}`),
      ...limitFaults(times, new Map(keys), PERMITS),
      ...pauseFaults(times, ofPausable, others.pauses),
      ...runFaults(recordedRuns, runs.accepted, journal),
      ...model.violations,
      ...orders.violations,
      ...laws.violations,
      ...ofBadItems.flat(),
      ...ledgers.flatMap((ticks, index) => tickFaults(`tick ${index}`, ticks, TICK_MS)),
    ],
    acceptedCount: new Set(acknowledged.map(({ jobId }) => jobId)).size,
    attemptCount: attempts.length,
    runCount: recordedRuns.runs.length + model.runCount + orders.runCount,
    tickCount: ledgers.flat().length,
    faultCount,
    checkCounts: laws.checkCounts,
    failures: load.failures,
    otherFailures: new Map([...others.failures.counts, ...runs.failures.counts]),
  };
}

async function startSchedules(client: Client, tag: string): Promise<readonly string[]> {
  const names = Array.from({ length: SCHEDULES }, (_, index) => `${tag}-${index}`);
  for (const name of names) {
    await client.schedules.put({
      name,
      task: TICK_TASK,
      every: { intervalMs: TICK_MS },
      overlap: "allow",
      catchUp: "all",
    });
  }
  return names;
}

export function chooseFaults(possible: Faults, { only = "" }: TortureRun): Faults {
  const chosen = new Map([...possible].filter(([kind]) => kind.includes(only)));
  if (chosen.size > 0) return chosen;
  throw usageError(
    `No fault contains "${only}". Possible here: ${[...possible.keys()].join(", ")}.`,
  );
}

/** One fault after the other until the time is up. @returns how many there were */
export async function hurt(
  faults: Faults,
  { seed, durationMs, faultsMax, say }: TortureRun,
): Promise<number> {
  const startedAtMs = performance.now();
  let count = 0;
  for (const fault of planFaults(seed, [...faults.keys()])) {
    await sleep(fault.afterMs);
    const atMs = performance.now() - startedAtMs;
    if (atMs > durationMs || count === faultsMax) break;
    say(`${String(Math.round(atMs / 1_000)).padStart(5)} s  ${fault.kind}`);
    await faults.get(fault.kind)?.(fault);
    count += 1;
  }
  return count;
}

/** @param finish does what is left to operators. @returns how many runs have not ended */
export async function untilQuiet(
  client: Client,
  tag: string,
  say: (text: string) => void,
  finish: () => Promise<number>,
): Promise<void> {
  const deadlineMs = performance.now() + QUIET_MS_MAX;
  const states = ["waiting", "scheduled", "queued", "running", "dead"] as const;
  let sayAtMs = performance.now() + SAY_AGAIN_MS;
  while (performance.now() < deadlineMs) {
    const runCount = await finish();
    const { jobs } = await client.listJobs({ tag, states }, { limit: 1 });
    if (runCount === 0 && jobs.length === 0) return;
    if (performance.now() > sayAtMs) {
      sayAtMs = performance.now() + SAY_AGAIN_MS;
      const examples = jobs.map(
        ({ id, task, state }) => `, and jobs such as ${id} (${task}, ${state})`,
      );
      say(`  not ended yet: ${countText(runCount, "run")}${examples.join("")}`);
    }
    await sleep(POLL_MS);
  }
  // What has not ended is a violation, which the checker names.
}
