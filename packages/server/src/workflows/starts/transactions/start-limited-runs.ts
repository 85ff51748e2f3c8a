/**
 * Starts new runs under their limits. A limit lets at most `count` runs with one key run at the same time. The key is locked while its runs
 * are counted, so that two servers cannot both fill the last free permit.
 *
 * Calls of the API, app events, schedules and messages start runs here, also runs without a limit. The batched starts of `startSingleRuns`
 * have no limits, and bypass this file. So do child runs: a child passes its limit when its start timer fires.
 */
import type { Transaction } from "../../../db/transaction.ts";
import type { WhenFull } from "../../../engine/limits/domain/when-full.ts";
import { mergeEffects, type Effects } from "../../../engine/jobs/transactions/effects.ts";
import { lockOwners } from "../../../engine/jobs/transactions/job-owner.ts";
import { admitRuns, liveRunsNeeded, type NewLimitedRun } from "../../limits/domain/admit-runs.ts";
import { initialState, writeState } from "../../runs/domain/run-state.ts";
import { runLimited, type LimitKey } from "../../limits/store/run-limit.ts";
import { runInsert } from "../../runs/store/run.ts";
import { timerInsert } from "../../runs/store/timer.ts";
import { ROOT, startRuns } from "../../decisions/transactions/advance-runs.ts";
import { programOf } from "../../definitions/transactions/programs.ts";
import { limitReached, lockLimits, nameOf } from "../../limits/transactions/run-limits.ts";
import type { RunDependencies, RunStart } from "../../runs/transactions/run-dependencies.ts";
import { subscribeRuns } from "../../subscriptions/transactions/subscribe-runs.ts";

export interface LimitedStart {
  readonly start: RunStart;
  /** What happens when as many runs as allowed have the limit key. `replace` cancels them. */
  readonly whenFull: WhenFull;
}

/**
 * Starts runs in their order. If a limit is full, `whenFull` decides: the run waits, is dropped, replaces the others, or is refused.
 *
 * All locks are taken before any run starts. A first step can reserve a free slot of a worker, and a transaction that has such a
 * reservation must not wait for another transaction.
 *
 * @throws AppError run_limit_reached
 */
export async function startLimitedRuns(
  tx: Transaction,
  dependencies: RunDependencies,
  runs: readonly LimitedStart[],
): Promise<Effects> {
  const keys = new Map<string, LimitKey>();
  const limited: NewLimitedRun[] = [];
  for (const { start, whenFull } of runs) {
    const { id, namespaceId, limit } = start;
    if (limit === undefined) continue;
    const key = { namespaceId, key: limit.key };
    keys.set(nameOf(key), key);
    limited.push({ id, key: nameOf(key), count: limit.count, whenFull });
  }
  const starts = runs.map(({ start }) => start);
  if (limited.length === 0) return startRuns(tx, dependencies, starts);
  await lockSchedules(tx, dependencies, starts);
  await lockLimits(tx, [...keys.values()]);
  const found = await runLimited(tx, [...keys.values()], liveRunsNeeded(limited));
  const live = new Map([...keys.keys()].map((name, n) => [name, found[n] ?? []]));
  const { waitingIds, cancelledIds, refused } = admitRuns(limited, live);
  if (refused !== undefined) {
    const { key, count, otherIds } = refused;
    throw limitReached(keys.get(key)?.key ?? key, count, otherIds);
  }
  // The waiting runs are inserted first. A run that starts below may end at once, and wakes only the waiting runs that it can see.
  await insertWaiting(
    tx,
    dependencies,
    starts.filter(({ id }) => waitingIds.has(id)),
  );
  const started = await startRuns(
    tx,
    dependencies,
    starts.filter(({ id }) => !waitingIds.has(id)),
  );
  if (cancelledIds.size === 0) return started;
  // Dropped and replaced runs are cancelled by a timer. Runs are locked before limit keys, so locking a replaced run here could deadlock.
  await timerInsert(
    tx,
    [...cancelledIds].map((runId) => ({ runId, step: 0, what: "cancel" })),
  );
  return mergeEffects([started, { timerInMs: 0 }]);
}

/**
 * Locks the schedules of new runs. A run that ends in its first decision needs that lock, and the lock order puts schedules before limit
 * keys.
 */
async function lockSchedules(
  tx: Transaction,
  { owners }: RunDependencies,
  starts: readonly RunStart[],
): Promise<void> {
  const ids = starts.flatMap(({ scheduleId }) => scheduleId ?? []);
  await lockOwners(
    tx,
    owners,
    ids.map((id) => ({ kind: "schedule", id })),
  );
}

/** Inserts runs without a first decision. They are subscribed at once, so that an app event can cancel or signal them while they wait. */
async function insertWaiting(
  tx: Transaction,
  dependencies: RunDependencies,
  starts: readonly RunStart[],
): Promise<void> {
  if (starts.length === 0) return;
  const programs = await dependencies.programs.read(
    tx,
    starts.map(({ programId }) => programId),
  );
  await runInsert(
    tx,
    starts.map((start) => {
      const drawn = { ...start, shares: dependencies.drawShares(start) };
      const state = writeState(initialState(programOf(programs, start.programId), drawn));
      return { ...ROOT, ...start, depth: start.depth ?? 0, state, isWaiting: true };
    }),
  );
  await subscribeRuns(tx, dependencies, starts);
}
