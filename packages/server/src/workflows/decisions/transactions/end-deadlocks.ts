/**
 * Ends runs that would wait for ever: workflows with limits that start each other can come to wait for each other.
 *
 * Only the start of a run by a step can close such a circle. That run waits, and is woken once after its start was committed. So the last
 * one that is woken sees the whole circle, whichever servers start the others.
 */
import type { Transaction } from "../../../db/transaction.ts";
import {
  mergeEffects,
  NO_EFFECTS,
  type Effects,
} from "../../../engine/jobs/transactions/effects.ts";
import { findDeadlocks } from "../../definitions/domain/run-limit.ts";
import * as store from "../../limits/store/run-limit.ts";
import type { RunRow } from "../../runs/store/run.ts";
import { timerInsert } from "../../runs/store/timer.ts";
import { breakRuns } from "./advance-runs.ts";
import type { RunDependencies } from "../../runs/transactions/run-dependencies.ts";

/** @param waiting locked runs that were woken and found no room */
export async function endDeadlocks(
  tx: Transaction,
  dependencies: RunDependencies,
  waiting: readonly RunRow[],
): Promise<Effects> {
  const children = waiting.filter((row) => row.parent_id !== null && !row.is_parent_told);
  if (children.length === 0) return NO_EFFECTS;
  const holding = new Set(
    await store.runsBlocking(
      tx,
      children.map(({ id }) => id),
    ),
  );
  const suspects = children.filter(({ id }) => holding.has(id));
  const effects: Effects[] = [];
  const byNamespace = [...Map.groupBy(suspects, (row) => row.namespace_id)];
  // In the order in which all servers lock them.
  for (const [, ofNamespace] of byNamespace.sort(([a], [b]) => a - b)) {
    effects.push(await endFirst(tx, dependencies, ofNamespace));
  }
  return mergeEffects(effects);
}

/** Ends the first run of a namespace that waits for ever. That may be enough for the others: they look again. */
async function endFirst(
  tx: Transaction,
  dependencies: RunDependencies,
  suspects: readonly RunRow[],
): Promise<Effects> {
  const [{ namespace_id: namespaceId } = { namespace_id: 0 }] = suspects;
  await store.runDeadlockLock(tx, namespaceId);
  const holders = await readHolders(tx, namespaceId, suspects.map(keyOf));
  const waitsForEver = findDeadlocks(holders);
  const index = suspects.findIndex((row) =>
    waitsForEver({ key: keyOf(row), count: row.limit_count ?? 1 }),
  );
  const first = suspects[index];
  if (first === undefined) return NO_EFFECTS;
  const others = suspects.slice(index + 1);
  if (others.length > 0) {
    await timerInsert(
      tx,
      others.map(({ id }) => ({ runId: id, step: 0, what: "start" })),
    );
  }
  const message = `Deadlock: the runs with the limit key ${JSON.stringify(keyOf(first))} wait for the parent of this run.`;
  const ended = await breakRuns(tx, dependencies, [first], { code: "run_limit_reached", message });
  return mergeEffects([ended, { timerInMs: 0 }]);
}

function keyOf(row: RunRow): string {
  return row.limit_key ?? "";
}

/** The runs that hold these keys, and the keys that can be reached from them. */
async function readHolders(
  tx: Transaction,
  namespaceId: number,
  first: readonly string[],
): Promise<ReadonlyMap<string, readonly store.RunHolder[]>> {
  const holders = new Map<string, readonly store.RunHolder[]>();
  for (let keys: readonly string[] = [...new Set(first)]; keys.length > 0;) {
    const found = await store.runHolders(tx, namespaceId, keys);
    for (const one of keys) holders.set(one, []);
    for (const [one, ofKey] of Map.groupBy(found, (holder) => holder.key)) holders.set(one, ofKey);
    const awaited = found.flatMap((holder) => holder.awaited.map((limit) => limit.key));
    keys = [...new Set(awaited)].filter((one) => !holders.has(one));
  }
  return holders;
}
