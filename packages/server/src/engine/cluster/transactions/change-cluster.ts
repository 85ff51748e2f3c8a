/** Changes of who leads and who has workers. Servers notice them with their next renewal, within a second. */
import type { Database } from "../../../db/db.ts";
import { leadershipHolder, leadershipPass } from "../store/leadership.ts";
import { serverDrain } from "../store/server.ts";

/** Gives the leadership to another server. @returns its id; undefined when there is none */
export function changeLeader(db: Database): Promise<string | undefined> {
  return db.transaction(async (tx) => {
    const holder = await leadershipHolder(tx);
    if (holder === undefined) return undefined;
    const next = await leadershipPass(tx, holder, "required");
    return next === undefined ? undefined : String(next);
  });
}

/** Takes a server out, or lets it in again. Safe to repeat. */
export async function drainServer(
  db: Database,
  serverId: number,
  isDraining: boolean,
): Promise<void> {
  await db.transaction(async (tx) => {
    await serverDrain(tx, serverId, isDraining);
    if (isDraining) await leadershipPass(tx, serverId, "preferred");
  });
}
