/**
 * Statements about the leader. Nothing that must be exact depends on it: the server in this row does what needs doing once.
 *
 * A server takes the row over in the statement by which it says that it is alive, when the leader was declared dead. Two that do so
 * at once wait for each other, and the second finds the first.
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

/** Gives the leadership of a server to the one of the others that started first. Without others, there is no leader. For a `with`. */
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
