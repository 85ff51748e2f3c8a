/** Tasks whose connected workers define them in different places. A job of such a task runs either code. */
import type { Db } from "../../db/db.ts";
import { sql } from "../../db/sql.ts";
import type { Namesake, SharedName } from "../domain/workers/namesakes.ts";
import { isOpen } from "./hold.ts";

/** Of a worker that is attached, so that of two that start together at least one finds the other. */
export function namesakesOf(db: Db, workerId: number, limit: number): Promise<readonly Namesake[]> {
  return db.query(sql`
    select distinct on (other.key, other.value) other.key as task, other.value as source, worker.name as worker, worker.queues
      from baton.worker as own
      join baton.worker on worker.namespace_id = own.namespace_id and worker.sources <> own.sources and ${isOpen}
     cross join jsonb_each_text(worker.sources) as other
     where own.id = ${workerId} and own.sources ->> other.key <> other.value
     order by other.key, other.value, worker.id
     limit ${limit}`);
}

/** Of all namespaces. */
export function sharedNames(db: Db, limit: number): Promise<readonly SharedName[]> {
  return db.query(sql`
    select namespace.name as namespace, source.key as task, array_agg(distinct source.value order by source.value) as sources
      from (select distinct namespace_id, sources from baton.worker where ${isOpen}) as kind
      join baton.namespace on namespace.id = kind.namespace_id
     cross join jsonb_each_text(kind.sources) as source
     group by 1, 2
    having count(distinct source.value) > 1
     order by 1, 2
     limit ${limit}`);
}
