/**
 * The column `attempt_options` of `baton.task`: the history of the options that the task gives its attempts, newest first. It lets any
 * server find the options of a running attempt, as after a restart, although a lease stores none. See domain/attempt-options.ts.
 */
import { sql } from "../../../db/sql.ts";

/** The entries that a task keeps. Only a change of these options adds one, so an attempt would have to outlast 100 such deployments. */
const ENTRIES_MAX = 100;

/** The history after an upsert of the row called `task`. The row `excluded` has the one entry of the new definition. */
export const continuedHistory = sql`
    case when task.attempt_options->0->'options' = excluded.attempt_options->0->'options' then task.attempt_options
         else (excluded.attempt_options || task.attempt_options) - ${ENTRIES_MAX}::integer end`;

/** The options that the task of a running row called `job` had at its lease. A lease before all entries gets the oldest. */
export const taskOptionsAtLease = sql`
    (select history.entry->'options'
       from jsonb_array_elements(
              (select defined.attempt_options
                 from baton.task as defined
                where (defined.namespace_id, defined.name)
                    = (select own.namespace_id, own.task from baton.lane as own where own.id = job.lane_id))
            ) with ordinality as history(entry, place)
      order by case when (history.entry->>'since')::timestamptz <= job.leased_at then history.place end nulls last,
               history.place desc
      limit 1)`;
