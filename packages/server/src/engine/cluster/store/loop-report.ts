/** Statements about what servers report about their background loops. */
import type { LoopMetrics } from "../../../base/loop-tally.ts";
import type { Db } from "../../../db/db.ts";
import { sql } from "../../../db/sql.ts";

export async function loopReportPut(
  db: Db,
  serverId: number,
  loops: readonly LoopMetrics[],
): Promise<void> {
  await db.query(sql`
    insert into baton.loop_report (server_id, loops)
    select id, ${JSON.stringify(loops)}::json from baton.server where id = ${serverId}
    on conflict (server_id) do update set loops = excluded.loops, at = excluded.at`);
}

export interface LoopReport {
  readonly server: string;
  readonly age_ms: number;
  readonly loops: readonly LoopMetrics[];
}

/** Returns the reports of the other running servers. */
export function loopReportList(db: Db, ownId: number): Promise<readonly LoopReport[]> {
  return db.query(sql`
    select name as server, loops, date_part('epoch', baton.clock() - at) * 1000 as age_ms
      from baton.server
      join baton.loop_report on server_id = id
     where stopped_at is null and id <> ${ownId}
     order by id
     limit 1000`);
}
