/**
 * Statements about the leader: the server that the one row of `baton.leadership` names. It performs the duties that only one server should,
 * such as sampling. Nothing that must be exact depends on it.
 *
 * If the leader was declared dead, another server takes the row in its next renewal (`serverRenew`). If two do so at once, the second waits
 * for the row's lock, and then finds a living leader.
 */
import type { Db } from "../../../db/db.ts";
import { sql, type Statement } from "../../../db/sql.ts";

/** The server that leads, locked until the end of the transaction. */
export async function leadershipHolder(db: Db): Promise<number | undefined> {
  const rows = await db.query<{ readonly server_id: number | null }>(
    sql`select server_id from baton.leadership for no key update`,
  );
  return rows[0]?.server_id ?? undefined;
}

/** A statement for a `with` clause: passes a server's leadership to the oldest other server that is not drained, or else to none. */
export function leadershipPassed(serverId: number): Statement {
  return sql`
    update baton.leadership
       set server_id = ${successorOf(serverId)}, term = term + 1, taken_at = baton.clock()
     where server_id = ${serverId}`;
}

/**
 * Gives the leadership of a server to another one.
 *
 * @param successor required: without one, the server keeps it; preferred: without one, there is no leader
 * @returns the new leader
 */
export async function leadershipPass(
  db: Db,
  serverId: number,
  successor: "required" | "preferred",
): Promise<number | undefined> {
  const rows = await db.query<{ readonly server_id: number | null }>(sql`
    ${leadershipPassed(serverId)}
       and (${successor === "preferred"} or ${successorOf(serverId)} is not null)
    returning server_id`);
  return rows[0]?.server_id ?? undefined;
}

function successorOf(serverId: number): Statement {
  return sql`(select other.id
                from baton.server as other
               where other.stopped_at is null and not other.is_draining and other.id <> ${serverId}
               order by other.started_at, other.id
               limit 1)`;
}
