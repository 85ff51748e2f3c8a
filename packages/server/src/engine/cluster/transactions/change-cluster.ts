/** Changes the leader, and drains servers. Servers notice a change with their next renewal, by default within a second. */
import type { Database } from "../../../db/db.ts";
import { leadershipHolder, leadershipPass } from "../store/leadership.ts";
import { serverDrain } from "../store/server.ts";

/** Gives the leadership to another server. @returns its id; undefined when there is none */
export function changeLeader(db: Database): Promise<string | undefined> {
  return db.transaction(async (tx) => {
    const leaderId = await leadershipHolder(tx);
    if (leaderId === undefined) return undefined;
    const next = await leadershipPass(tx, leaderId, "required");
    return next === undefined ? undefined : String(next);
  });
}

/** Drains a server and passes its leadership on, or ends the drain. Safe to repeat. */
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
