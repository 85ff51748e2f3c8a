/** Loads several installations through their proxy while calls are misrouted and installations are killed, and judges each history. */
import { setTimeout as sleep } from "node:timers/promises";

import type { Client } from "@baton/sdk";
import { namespaceOf, STANDBY } from "@baton/server/internal";

import type { FaultKind, Faults } from "../faults.ts";
import { checkHistory } from "../history.ts";
import { hurt } from "../hurting/hurt.ts";
import type { JournalEntry } from "../journal.ts";
import { TICK_TASK } from "../load-job.ts";
import { Load } from "../load.ts";
import { ANY_PID, recordedAttempts, recordedJobs } from "../recorded.ts";
import { chooseFaults, LEASE_MS, untilQuiet, type TortureRun, type Verdict } from "../torture.ts";
import type { InstallationSite } from "./site.ts";
import { StrayCalls } from "./stray-calls.ts";

interface Tenant {
  readonly installation: string;
  /** Through the proxy. */
  readonly client: Client;
  readonly load: Load;
}

const TAG = "torture";
const PROBE_MS_MAX = 60_000;

export async function tortureInstallations(
  site: InstallationSite,
  run: TortureRun,
): Promise<Verdict> {
  const { seed, ratePerSecond, journals, say } = run;
  const tenants = site.installations.map((installation): Tenant => {
    const client = site.clientOf(namespaceOf(installation));
    const load = new Load({
      client,
      seed,
      ratePerSecond,
      inFlightMax: ratePerSecond * 5,
      tags: [TAG],
    });
    return { installation, client, load };
  });
  const probes: (readonly string[])[] = [];
  const faults = chooseFaults(
    faultsOf(site, async (dead) => {
      for (const tenant of tenants)
        if (tenant.installation !== dead) probes.push(await probe(tenant, dead));
    }),
    run,
  );
  const strays = new StrayCalls(site, seed);
  for (const { load } of tenants) load.start();
  let faultCount: number;
  try {
    faultCount = await hurt(faults, run);
  } finally {
    await Promise.all([strays.stop(), ...tenants.map(({ load }) => load.stop())]);
  }
  say("waiting until everything has ended");
  for (const { client } of tenants) await untilQuiet(client, TAG, say, async () => 0);
  say("checking the history");
  await strays.judge();
  const journal = journals.read();
  const judged = await Promise.all(tenants.map((tenant) => judge(tenant, journal)));
  const listed = new Set(judged.flatMap(({ ids }) => [...ids]));
  const unlisted = journal.filter(({ kind, jobId }) => kind === "started" && !listed.has(jobId));
  return {
    violations: [
      ...judged.flatMap(({ violations }) => violations),
      ...unlisted.map(({ jobId }) => `job ${jobId} ran, but no home lists it`),
      ...probes.flat(),
      ...strays.violations,
    ],
    acceptedCount: new Set(
      tenants.flatMap(({ load }) => load.acknowledged.map(({ jobId }) => jobId)),
    ).size,
    attemptCount: judged.reduce((sum, { attemptCount }) => sum + attemptCount, 0),
    ...{ runCount: 0, tickCount: 0, faultCount, faultCosts: [] },
    checkCounts: new Map([
      ["a misrouted call is refused", strays.refusedCount],
      ["a new namespace gets one home", strays.raceCount],
      ["an installation outlives another's outage", probes.length],
    ]),
    failures: new Map(
      tenants.flatMap(({ installation, load }) =>
        [...load.failures].map(([code, count]) => [`${code} for ${installation}`, count] as const),
      ),
    ),
    otherFailures: strays.failures.counts,
  };
}

/** @param probeOthers runs before the dead one comes back */
function faultsOf(site: InstallationSite, probeOthers: (dead: string) => Promise<void>): Faults {
  const lasting = (begin: () => Promise<void>, dead?: string): FaultKind => ({
    // Each restarts everything, and would end any other fault.
    parts: ["servers", "database"],
    inflict: async ({ lastsMs }) => {
      await begin();
      await sleep(lastsMs);
      if (dead !== undefined) await probeOthers(dead);
      await site.restart();
    },
  });
  return new Map([
    ...site.installations.map((name) => {
      const kill = (): Promise<void> => site.kill(new RegExp(`^${name}-(server|postgres)`));
      return [`kill the ${name} installation`, lasting(kill, name)] as const;
    }),
    ["kill the standby", lasting(() => site.kill(new RegExp(STANDBY)), STANDBY)],
    ["misroute all calls and workers", lasting(() => site.misroute())],
  ]);
}

/** A new job must run, and show in a list. @returns violations */
async function probe({ installation, client }: Tenant, dead: string): Promise<readonly string[]> {
  try {
    const job = await client.enqueue(TICK_TASK, null);
    await job.result({ signal: AbortSignal.timeout(PROBE_MS_MAX) });
    const { jobs } = await client.listJobs({ task: TICK_TASK, states: ["succeeded"] });
    return jobs.some(({ id }) => id === job.id)
      ? []
      : [`a list of ${installation} lacks job ${job.id}`];
  } catch (error) {
    return [`${installation} stopped while ${dead} was down: ${String(error)}`];
  }
}

async function judge(
  { installation, client, load }: Tenant,
  journal: readonly JournalEntry[],
): Promise<Pick<Verdict, "violations" | "attemptCount"> & { readonly ids: ReadonlySet<string> }> {
  const listed = await recordedJobs(client, TAG);
  const attempts = await recordedAttempts(client, listed);
  const ids = new Set(listed.map(({ id }) => id));
  const violations = checkHistory({
    ...{ acknowledged: load.acknowledged, listed, attempts, liveIds: [], finishedIds: [...ids] },
    journal: journal.filter(({ jobId }) => ids.has(jobId)),
    // Any worker may have been cut off for longer than its lease.
    killedPids: new Set([ANY_PID]),
    leaseMs: LEASE_MS,
  }).map(({ rule, jobId, what }) => `${installation}: ${rule}: job ${jobId}: ${what}`);
  return { violations, ids, attemptCount: attempts.length };
}
