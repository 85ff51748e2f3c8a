/** Reads the schedules that manifests report or prune. */
import { sql, type Db } from "../../db/sql.ts";
import { isActiveSchedule } from "../../engine/pauses/store/pause.ts";

/** Of a namespace, for reports and pruning. */
const OWNED_MAX = 50_000;

/** The active ones that a program has registered. */
export function scheduleListOwned(
  db: Db,
  namespaceId: number,
): Promise<
  readonly {
    readonly name: string;
    readonly source: string;
    readonly task: string;
    readonly isPaused: boolean;
  }[]
> {
  return db.query(sql`
    select name, source, target -> 'job' ->> 'task' as task, paused_at is not null as "isPaused"
      from baton.schedule
     where namespace_id = ${namespaceId} and source is not null and ${isActiveSchedule}
     order by name
     limit ${OWNED_MAX}`);
}
