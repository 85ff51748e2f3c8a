/**
 * Tortures a cluster, and judges what it did: nothing is asserted while it runs. What callers were told, what handlers wrote down,
 * and what Baton says in the end must fit together.
 */
import { setTimeout as sleep } from "node:timers/promises";

import type { Client } from "@baton/sdk";
import { countText, usageError } from "@baton/server/internal";

import { BAD_ITEMS, plantBadItems } from "./bad-items.ts";
import { prepareFlood } from "./hurting/bulk-flood.ts";
import { ConductorLoad } from "./loads/conductor-load.ts";
import { driveOrders } from "./effects/order-runs.ts";
import { Failures } from "./failures.ts";
import { FaultLog, type FaultCost } from "./costs/fault-log.ts";
import { possibleFaults, type Faults, type Victims } from "./faults.ts";
import { handlerTimes, withoutAbsentTime } from "./handler-times.ts";
import { busyFaults } from "./herd/busy-faults.ts";
import { herdFaults } from "./herd/herd-faults.ts";
import { herdJournalsIn } from "./herd/herd.ts";
import { checkHistory } from "./history.ts";
import { limitFaults, pauseFaults } from "./hold-faults.ts";
import { hurt, type HurtOptions } from "./hurting/hurt.ts";
import { Interventions } from "./interventions.ts";
import { readJournals, type JournalReader } from "./journal.ts";
import { driveLaws } from "./laws/drive-laws.ts";
import { PAUSED_TASK, PERMITS, TICK_TASK } from "./load-job.ts";
import { Load } from "./load.ts";
import { LongJobs } from "./loads/long-jobs.ts";
import { driveModelRuns } from "./model-runs.ts";
import { OutboxLoad } from "./loads/outbox-load.ts";
import { ANY_PID, attemptsOf, ledgerUntil, recordedAttempts, recordedJobs } from "./recorded.ts";
import { findRepeats, repeatFaults, withoutRetriedSteps } from "./costs/repeats.ts";
import { runFaults } from "./run-faults.ts";
import { tickFaults } from "./tick-faults.ts";
import { TorturedRuns } from "./tortured-runs.ts";

export interface TortureOptions extends TortureRun {
  readonly client: Client;
  readonly victims: Victims;
  /** Each fault waits until the one before can have no further effects. @default false */
  readonly isIsolated?: boolean | undefined;
}

/** What a torture of one installation and one of several have in common. */
export interface TortureRun extends HurtOptions {
  readonly journals: JournalReader;
  readonly ratePerSecond: number;
  /** Only faults whose name contains this. @default all that are possible */
  readonly only?: string | undefined;
}

export interface Verdict {
  readonly violations: readonly string[];
  readonly acceptedCount: number;
  readonly attemptCount: number;
  readonly runCount: number;
  readonly tickCount: number;
  readonly faultCount: number;
  readonly faultCosts: readonly FaultCost[];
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
  const { client, journals, victims, seed, ratePerSecond, say, isIsolated = false } = options;
  const { cluster, database } = victims;
  const tag = `torture-${seed}-${Date.now()}`;
  const failures = new Failures();
  const ofFaults: (readonly string[])[] = [];
  const onViolation = (text: string): void => void ofFaults.push([text]);
  const plant = async (): Promise<void> => {
    const planting = { client, tag, database, failures };
    ofFaults.push(await plantBadItems(planting, `${tag}-planted-${ofFaults.length}`));
  };
  const herds = cluster && { client, failures, victims, cluster, journals: journals.directory };
  const faults = chooseFaults(
    new Map([
      ...possibleFaults(victims, options.durationMs),
      // Bad items get a time limit, which must not be spent on an outage of everything.
      [BAD_ITEMS, { parts: ["database", "network of the database", "servers"], inflict: plant }],
      // These faults need servers that the torture has started itself.
      ...(herds ? [...herdFaults(herds), ...busyFaults(herds, onViolation)] : []),
    ]),
    options,
  );
  const faultLog = new FaultLog({ client, victims, isIsolated });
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
  const longJobs = new LongJobs({ client, tag, failures });
  const outbox = database && new OutboxLoad({ client, database, tag, failures });
  const conductor = cluster && new ConductorLoad(cluster.origins, failures);
  await Promise.all([
    runs.start(),
    outbox?.start(),
    conductor?.start(),
    cluster && prepareFlood(client),
  ]);
  longJobs.start();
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
    concurrency: Math.ceil(driving.concurrency / 2),
  });
  const scenarios = driveLaws({
    ...driving,
    address: victims.serverProxies.map(({ address }) => address).join(","),
    concurrency: SCENARIOS_AT_ONCE,
  });
  let faultCount: number;
  try {
    faultCount = await hurt(faultLog.watching(faults), options);
  } catch (error) {
    await conductor?.stopPolling();
    throw error;
  } finally {
    isHurting = false;
    setTimeout(() => stuck.abort(), QUIET_MS_MAX).unref();
    say("waiting until every call is answered");
    const stopping = [load, others, runs, longJobs, outbox, conductor].map(async (one) =>
      one?.stop(),
    );
    await Promise.all([...stopping, generated, functions, scenarios, faultLog.settled()]);
  }
  say("waiting until everything has ended");
  try {
    await untilQuiet(client, tag, say, async () => {
      await others.finish();
      const counts = await Promise.all([runs.finish(), outbox?.finish(), conductor?.finish()]);
      return counts.reduce((sum: number, count = 0) => sum + count, 0);
    });
  } finally {
    await conductor?.stopPolling();
  }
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
  const outages = victims.outages.ofWorkers();
  const written = journals.read();
  const journal = withoutAbsentTime(written, outages, LEASE_MS);
  say("reading the runs");
  const recordedRuns = await runs.recorded(journal);
  const [model, orders, laws] = await Promise.all([generated, functions, scenarios]);
  say("checking the history");
  const acknowledged = [load, others, longJobs, outbox].flatMap((one) => one?.acknowledged ?? []);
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
    // The records do not name the process of an attempt. `findRepeats` judges lost attempts by the journals, which do.
    killedPids: new Set([ANY_PID]),
    leaseMs: LEASE_MS,
  });
  // A herd does not connect through the proxies, so no network fault cuts it off. It must keep its jobs while all servers are down.
  const ofProcesses = outages.filter(({ pid }) => pid !== undefined);
  const found = [
    ...findRepeats(written, outages, LEASE_MS),
    ...findRepeats(readJournals(herdJournalsIn(journals.directory)), ofProcesses, LEASE_MS),
  ];
  const ofSteps = found.filter(({ jobId }) => ofRuns.has(jobId));
  const stepAttempts = await attemptsOf(client, new Set(ofSteps.map(({ jobId }) => jobId)));
  const repeats = [
    ...found.filter(({ jobId }) => !ofRuns.has(jobId)),
    ...withoutRetriedSteps(ofSteps, stepAttempts),
  ];
  const faultCosts = await faultLog.costs(repeats);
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
      ...ofFaults.flat(),
      ...((await outbox?.violations(jobs)) ?? []),
      ...(conductor?.violations() ?? []),
      ...ledgers.flatMap((ticks, index) => tickFaults(`tick ${index}`, ticks, TICK_MS)),
      // Last, because there can be hundreds, and only the first violations are shown.
      ...repeatFaults(repeats),
    ],
    acceptedCount: new Set(acknowledged.map(({ jobId }) => jobId)).size,
    attemptCount: attempts.length,
    runCount: recordedRuns.runs.length + model.runCount + orders.runCount,
    tickCount: ledgers.flat().length,
    faultCount,
    faultCosts,
    checkCounts: new Map([laws, outbox, conductor].flatMap((one) => [...(one?.checkCounts ?? [])])),
    failures: load.failures,
    otherFailures: Failures.sum([others.failures, runs.failures, failures]),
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
