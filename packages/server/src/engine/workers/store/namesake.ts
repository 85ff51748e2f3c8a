/** Finds namesakes: tasks whose connected workers define them in different source locations. A job of such a task runs either code. */
import type { Db } from "../../../db/db.ts";
import { sql } from "../../../db/sql.ts";
import { GROUPS_MAX, type RiskQuery } from "../../risks/domain/risk-list.ts";
import type { WorkerHello } from "../domain/worker-hello.ts";
import { NAMESAKES_MAX, type Namesake } from "../domain/namesakes.ts";
import { isAsked, type RiskRow } from "../../risks/store/risk.ts";
import { isOpen } from "./worker.ts";

/** Those of a worker's tasks that other workers define elsewhere. */
export function namesakesOf(
  db: Db,
  namespaceId: number,
  { instance, sources }: Pick<WorkerHello, "instance" | "sources">,
): Promise<readonly Namesake[]> {
  const own = sql`${JSON.stringify(sources)}::jsonb`;
  return db.query(sql`
    select distinct on (other.key, other.value) other.key as task, other.value as source, worker.name as worker, worker.queues
      from baton.worker
     cross join jsonb_each_text(worker.sources) as other
     where worker.namespace_id = ${namespaceId} and worker.instance <> ${instance} and ${isOpen}
       and worker.sources <> ${own} and ${own} ->> other.key <> other.value
     order by other.key, other.value, worker.id
     limit ${NAMESAKES_MAX}`);
}

export function sharedNames(
  db: Db,
  query: RiskQuery,
): Promise<readonly (RiskRow<"task"> & { readonly sources: readonly string[] })[]> {
  return db.query(sql`
    select namespace.name as namespace, source.key as task, array_agg(distinct source.value order by source.value) as sources,
           max(kind.since) as since
      from (select namespace_id, sources, min(connected_at) as since from baton.worker
             where ${isOpen} and ${isAsked(query)} group by 1, 2) as kind
      join baton.namespace on namespace.id = kind.namespace_id
     cross join jsonb_each_text(kind.sources) as source
     group by 1, 2
    having count(distinct source.value) > 1
     order by 1, 2
     limit ${GROUPS_MAX}`);
}
