/**
 * Begins and ends pauses. A pause is a row of `baton.pause`. The same transaction copies its effect to `is_held` of the lanes and limit
 * keys that it covers, so that a lease checks one flag and need not read pauses.
 *
 * Each transaction first locks the namespace. Otherwise two concurrent changes would each compute the flags without the other's pause,
 * and a lane could stay paused after its pauses have ended.
 *
 * This is for pauses of namespaces, queues, tasks, limit keys, workers and workflows. A schedule or a single run is paused by its own
 * operation (app/operations/holds.ts).
 */
import { AppError } from "../../../base/errors.ts";
import { PAUSES_MAX } from "../../../base/limits.ts";
import { clockMs } from "../../../db/clock.ts";
import type { Database, Db } from "../../../db/db.ts";
import type { Pausable, Pause } from "../../pauses/domain/pause.ts";
import { inactivePauseDelete } from "../../limits/store/inactive-limit.ts";
import { namespaceLock } from "../../jobs/store/namespace.ts";
import * as store from "../../pauses/store/pause.ts";
import { mergeEffects, type Effects } from "../../jobs/transactions/effects.ts";
import { pauseKeys } from "../../limits/transactions/wake-keys.ts";

/** Begins a pause, or changes who, why and until when. @throws AppError invalid_argument, resource_exhausted */
export function beginPause(
  database: Database,
  namespaceId: number,
  pause: Omit<Pause, "at">,
): Promise<{ readonly pause: Pause; readonly effects: Effects }> {
  return database.transaction(async (tx) => {
    await namespaceLock(tx, namespaceId);
    await requireFuture(tx, pause.until);
    if ((await store.pauseCount(tx, namespaceId)) >= PAUSES_MAX) {
      throw new AppError(
        "resource_exhausted",
        `Cannot pause more: the limit is ${PAUSES_MAX} pauses. "baton pauses" lists them.`,
      );
    }
    const begun = await store.pausePut(tx, namespaceId, pause);
    await store.lanePausesRefresh(tx, namespaceId);
    if (pause.kind === "key") await pauseKeys(tx, namespaceId, [pause.name], true);
    await store.pauseEventInsert(tx, namespaceId, "hold_set", [begun]);
    // A pause with an end wakes the loop that ends pauses, which then finds out how long to sleep.
    const dueInMs = pause.until === undefined ? undefined : 0;
    return { pause: begun, effects: { isHoldChanged: true, dueInMs } };
  });
}

/** Ends a pause. @returns whether there was one */
export function endPause(
  database: Database,
  namespaceId: number,
  paused: Pausable,
): Promise<{ readonly wasPaused: boolean; readonly effects: Effects }> {
  return database.transaction(async (tx) => {
    await namespaceLock(tx, namespaceId);
    // While a limit is inactive, the pauses of its keys are saved apart. A saved pause must go too, or it would return with the limit.
    const wasSaved =
      paused.kind === "key" && (await inactivePauseDelete(tx, namespaceId, paused.name));
    const ended = await store.pauseDelete(tx, namespaceId, paused);
    return {
      wasPaused: wasSaved || ended.length > 0,
      effects: await afterEnd(tx, namespaceId, ended),
    };
  });
}

/** Ends the pauses of a namespace whose time is over. */
export function endPausesOver(database: Database, namespaceId: number): Promise<Effects> {
  return database.transaction(async (tx) => {
    await namespaceLock(tx, namespaceId);
    return afterEnd(tx, namespaceId, await store.pauseDeleteOver(tx, namespaceId));
  });
}

async function afterEnd(tx: Db, namespaceId: number, ended: readonly Pausable[]): Promise<Effects> {
  if (ended.length === 0) return {};
  await store.lanePausesRefresh(tx, namespaceId);
  const workflows = ended.filter(({ kind }) => kind === "workflow");
  // Wakes runs only after the pause's row is deleted. A run that reads the pause locks that row, so the delete has waited for it, and this
  // statement sees it. In the other order, a run that starts in between would stop for the pause, and never be woken. See `isRunPaused` in
  // workflows/runs/store/run.ts.
  for (const { name } of workflows) await store.pausedRunsWake(tx, namespaceId, name);
  await store.pauseEventInsert(tx, namespaceId, "hold_lifted", ended);
  const keys = ended.filter(({ kind }) => kind === "key").map(({ name }) => name);
  const returning = keys.length === 0 ? {} : await pauseKeys(tx, namespaceId, keys, false);
  return mergeEffects([
    { isHoldChanged: true },
    returning,
    workflows.length > 0 ? { dueInMs: 0 } : {},
  ]);
}

async function requireFuture(tx: Db, until: Date | undefined): Promise<void> {
  if (until === undefined || until.getTime() > (await clockMs(tx))) return;
  throw new AppError(
    "invalid_argument",
    `until must be in the future, got ${until.toISOString()}.`,
    {
      field: "until",
    },
  );
}
