/**
 * Removes the containers of dead workers. A worker renews each of its containers several times in a lease; every worker
 * removes those that it has seen unchanged for a whole lease. This needs no common clock and no view of other processes.
 */
import { setTimeout as sleep } from "node:timers/promises";

import { messageOf } from "./failures.ts";
import type { Runner } from "./runner.ts";
import { LABEL } from "./spec.ts";

export const RENEWALS_PER_LEASE = 6;

export interface SweepOptions {
  readonly installation: string;
  readonly leaseMs: number;
  readonly signal: AbortSignal | undefined;
}

/** By container: its last renewal, and for how long it has been the last. */
type Sightings = ReadonlyMap<string, { readonly renewal: string; readonly ageMs: number }>;

/** Sweeps until the signal aborts. Never rejects, and its pauses do not keep the process alive. */
export async function sweepOrphans(
  runner: () => Promise<Runner>,
  { installation, leaseMs, signal }: SweepOptions,
): Promise<void> {
  const intervalMs = leaseMs / RENEWALS_PER_LEASE;
  let sightings: Sightings = new Map();
  let hasWarned = false;
  while (await sleep(intervalMs, true, { signal, ref: false }).catch(() => false)) {
    try {
      const [next, failure] = await sweepOnce(await runner(), installation, sightings, intervalMs);
      sightings = next;
      if (failure !== undefined) warn(failure);
      else hasWarned = false;
    } catch (error) {
      // While the daemon or the cluster is unreachable, live workers cannot renew either, so all ages start again from zero.
      sightings = new Map();
      warn(messageOf(error));
    }
  }

  function warn(message: string): void {
    if (!hasWarned) process.emitWarning(`Containers of dead workers are not removed. ${message}`);
    hasWarned = true;
  }
}

async function sweepOnce(
  runner: Runner,
  installation: string,
  before: Sightings,
  intervalMs: number,
): Promise<readonly [Sightings, failure: string | undefined]> {
  const sightings = new Map<string, { renewal: string; ageMs: number }>();
  let failure: string | undefined;
  for (const { id, labels, renewal } of await runner.list({ [LABEL.installation]: installation })) {
    const seen = before.get(id);
    // Passes are counted, not time: when a suspended host resumes, its workers get their chance to renew.
    const ageMs = seen?.renewal === renewal ? seen.ageMs + intervalMs : 0;
    sightings.set(id, { renewal, ageMs });
    if (ageMs >= Number(labels[LABEL.leaseMs])) {
      await runner.remove(id).catch((error: unknown) => (failure = messageOf(error)));
    }
  }
  return [sightings, failure];
}
