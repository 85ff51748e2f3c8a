/** Makes a database one of several installations, for good. */
import assert from "node:assert/strict";

import { reasonOf } from "../../base/error-reason.ts";
import { AppError } from "../../base/errors.ts";
import { DEFAULT_NAMESPACE } from "../../base/scope.ts";
import type { Database, Db } from "../../db/db.ts";
import { namespaceFind, namespaceList, namespaceLock } from "../../engine/jobs/store/namespace.ts";
import { awaitedText, conflictText, type HomeView } from "../domain/home.ts";
import { homeAdd, homeFind, homeList } from "../store/home.ts";
import * as store from "../store/membership.ts";
import { reportHomes, requireFirst } from "./report-homes.ts";

/** Call it before the server takes its lease. Only the start that joins needs the first installation. @throws AppError invalid_config */
export async function joinInstallations(
  db: Database,
  first: Database,
  name: string,
): Promise<void> {
  const joined = (await store.membershipGet(db)) ?? (await join(db, first, name));
  if (joined.name !== name)
    throw refusal(name, `this database is the installation "${joined.name}"`);
}

async function join(db: Database, first: Database, name: string): Promise<store.Membership> {
  await store.membershipPrepare(db);
  const id = await store.membershipId(db);
  assert(id !== undefined, "it was just inserted");
  const reachedId = await store.membershipId(first).catch((error: unknown) => {
    const problem = `BATON_HOMES_DATABASE_URL must lead to the first installation, which must have started: ${reasonOf(error)}`;
    throw refusal(name, problem.replace(/\.$/, ""));
  });
  const own = { id, name, firstId: reachedId === id ? id : (await requireFirst(first, null)).id };
  return db.transaction(async (tx) => {
    await namespaceLock(tx, DEFAULT_NAMESPACE.namespaceId);
    const joined = await store.membershipGet(tx);
    if (joined !== undefined) return joined;
    await store.membershipPut(tx, own);
    if (own.firstId === id) await reportHomes(tx, own, await ownHomes(tx, name));
    else await joinFirst(tx, first, own);
    return own;
  });
}

async function joinFirst(tx: Db, first: Database, own: store.Membership): Promise<void> {
  await giveUpDefault(tx, own.name);
  const homes = await ownHomes(tx, own.name);
  const all = await first.transaction(async (firstTx) => {
    const before = await homeList(firstTx);
    const stored = await reportHomes(firstTx, own, homes);
    // After a restore, the first installation awaits reports. Until then it takes no new homes, since another installation may have them.
    const { awaited } = await homeFind(firstTx, own.name);
    if (awaited.length > 0 && stored.length > before.length)
      throw refusal(own.name, awaitedText(awaited));
    const conflicts = conflictText(homes, stored);
    if (conflicts !== undefined)
      throw refusal(own.name, `namespaces would have two homes: ${conflicts}`);
    return stored;
  });
  await homeAdd(tx, all);
}

/**
 * The first installation is the home of "default", so a further one renames its own. It is not deleted, because its channels get the
 * notifications about this installation's risks.
 */
async function giveUpDefault(tx: Db, name: string): Promise<void> {
  await store.serversLock(tx);
  const running = await store.serversRunning(tx);
  if (running.length > 0)
    throw refusal(
      name,
      `stop its running servers first, which would go on serving "default": ${running.join(", ")}`,
    );
  const namesake = await namespaceFind(tx, name);
  // The operator has renamed it, and so declared that its clients use the new name.
  if (namesake === DEFAULT_NAMESPACE.namespaceId) return;
  if (await store.defaultHasWork(tx))
    throw refusal(
      name,
      'it has jobs, runs or schedules in "default", whose home is the first installation. Use a new database, or see "Leave" in docs/installations.md',
    );
  if (namesake !== undefined)
    throw refusal(name, "it has a namespace of that name. Choose another BATON_INSTALLATION");
  await store.defaultRename(tx, name);
}

async function ownHomes(tx: Db, installation: string): Promise<readonly HomeView[]> {
  return (await namespaceList(tx)).map(({ name }) => ({ namespace: name, installation }));
}

function refusal(name: string, why: string): AppError {
  return new AppError("invalid_config", `Cannot start as the installation "${name}": ${why}.`);
}
