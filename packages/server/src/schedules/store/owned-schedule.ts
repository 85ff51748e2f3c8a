/** Reads the schedules that manifests report or prune. */
import { sql, type Db } from "../../db/sql.ts";

/** Of a namespace, for reports and pruning. */
const OWNED_MAX = 50_000;

/** Those that a program has registered. */
export function scheduleListOwned(
  db: Db,
  namespaceId: number,
): Promise<
  readonly {
    readonly name: string;
    readonly source: string;
    readonly task: string;
    readonly isPaused: boolean;
    readonly pauseReason: string | null;
    /** Of a pause without an end. */
    readonly stoppedAt: Date | null;
  }[]
> {
  return db.query(sql`
    select name, source, target -> 'job' ->> 'task' as task, paused_at is not null as "isPaused",
           pause_reason as "pauseReason", case when paused_until is null then paused_at end as "stoppedAt"
      from baton.schedule
     where namespace_id = ${namespaceId} and source is not null
     order by name
     limit ${OWNED_MAX}`);
}
