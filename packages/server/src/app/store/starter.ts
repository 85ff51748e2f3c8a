/** Finds the schedule or the webhook delivery that has started a job or run. */
import { queryViews, sql, type Db } from "../../db/sql.ts";
import type { StarterView } from "../domain/explanation.ts";

export async function starterOfWork(
  db: Db,
  namespaceId: number,
  kind: "job" | "run",
  id: string,
): Promise<StarterView | undefined> {
  const [live, finished] =
    kind === "job"
      ? [sql`baton.job`, sql`baton.job_finished`]
      : [sql`baton.run`, sql`baton.run_finished`];
  const [starter] = await queryViews<StarterView>(
    db,
    sql`
    select 'schedule' as kind, (select name from baton.schedule where schedule.id = own.schedule_id) as name, null::text as "deliveryId"
      from (select schedule_id from ${live} where id = ${id}::uuid
            union all
            select schedule_id from ${finished} where id = ${id}::uuid) as own
     where own.schedule_id is not null
    union all
    select 'webhook', webhook, delivery_id
      from baton.webhook_delivery
     where namespace_id = ${namespaceId} and coalesce(job_id, run_id) = ${id}::uuid and is_start
     order by kind
     limit 1`,
  );
  return starter;
}
