/** Begins and ends pauses. Each transaction notes in lanes what that means for them, so that leases need not know of pauses. */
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
        `Cannot pause more: the limit is ${PAUSES_MAX} pauses. "baton holds" lists them.`,
      );
    }
    const begun = await store.pausePut(tx, namespaceId, pause);
    await store.lanePausesRefresh(tx, namespaceId);
    if (pause.kind === "key") await pauseKeys(tx, namespaceId, [pause.name], true);
    await store.pauseEventInsert(tx, namespaceId, "hold_set", [begun]);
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
  // After the pauses are gone: runs that start meanwhile have waited for that, or are seen here.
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
