/**
 * The only statement that an idle server polls with, while its loops skip their passes. A loop may skip them only if all its work shows
 * here.
 *
 * Parked jobs are not pending. They go on only after an event, a change of a limit or a pause, or at their key's `opens_at`. If they counted,
 * one key that waits for a day would keep the sweep reading all parked keys every few seconds.
 */
import assert from "node:assert/strict";

import { isCatchingUp } from "../../app-events/store/gap.ts";
import { LOOK_AHEAD_MS, type Activity } from "../../base/time/idleness.ts";
import type { Db } from "../../db/db.ts";
import { sql } from "../../db/sql.ts";
import { detachedWorker } from "../../engine/workers/store/worker.ts";
import { isStateDue } from "../../engine/deployments/store/state.ts";

export async function activityRead(db: Db): Promise<Activity> {
  const [row] = await db.query<Activity>(
    sql`
    select coalesce(
             exists (select from baton.lease_batch)
             or (select lane_id from baton.job where is_in_line order by lane_id limit 1) is not null
             or exists (select from baton.worker where ${detachedWorker})
             or exists (select from baton.bulk_change where state = 'running')
             or exists (select from baton.limit_change)
             or exists (select from baton.failure_hook)
             or exists (select from baton.rule_change)
             or exists (select from baton.manifest_state as state where ${isStateDue})
             or exists (select from baton.set_aside where retry_at is not null)
             or exists (select from baton.schedule_backfill)
             or exists (select from baton.pending_tick)
             or (select min(event_number) from baton.app_delivery where state = 'pending') is not null
             or exists (select from baton.app_subscription_gap as gap where ${isCatchingUp})
             or exists (select from baton.step_claim where line is not null)
             or exists (select from baton.function_rollout where is_mixed)
             or exists (select from baton.undelivered where resend_at is not null)
             or exists (select from baton.notification_rule where definition::text ~ '"(expect|work_at_risk)"')
             -- Readers get these events when an older transaction ends.
             or latest.sequence >= baton.event_horizon()
             or baton.clock() + ${LOOK_AHEAD_MS}::integer * interval '1 ms' > least(
                  (select run_at from baton.job where state = 'scheduled' and run_at is not null order by 1 limit 1),
                  (select least(start_by, finish_by) from baton.job where start_by is not null or finish_by is not null order by 1 limit 1),
                  (select min(opens_at) from baton.limit_key),
                  (select min(delete_at) from baton.job_expiry),
                  (select min(delete_at) from baton.work_expiry),
                  (select min(until) from baton.pause),
                  (select min(due_at) from baton.schedule_due),
                  (select min(due_at) from baton.timer),
                  (select min(due_at) from baton.run_outgoing),
                  (select min(due_at) from baton.notification_group),
                  (select min(due_at) from baton.notification)),
             false) as "isPending",
           md5(row(
             latest.sequence,
             array(select row(id, is_draining) from baton.server where stopped_at is null order by id),
             array(select row(id, connection, server_id) from baton.worker where gone_at is null order by id),
             array(select id from baton.lane where is_held order by id),
             array(select xmin::text from baton.pause union all
                   select xmin::text from baton.job_limit union all
                   select xmin::text from baton.namespace union all
                   select xmin::text from baton.role order by 1))::text) as version
      from (select max(sequence) as sequence from baton.event) as latest`,
    "activity_read",
  );
  assert(row !== undefined, "an aggregate has a row");
  return row;
}
