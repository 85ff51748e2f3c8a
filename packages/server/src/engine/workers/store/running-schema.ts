/** Statements about the input schemas of running workers, and the jobs that wait for one of them. */
import { RESTART_GRACE_MS_MAX } from "@baton/sdk/internal";

import { readJson } from "../../../base/json/exact-json.ts";
import { sql, type Db } from "../../../db/sql.ts";
import { FUNCTION_TASK_PREFIX } from "../../jobs/domain/job.ts";
import { SCHEMAS_LABEL, type Labels } from "../../jobs/domain/worker-selector.ts";
import { schemaIn } from "../domain/input-schemas.ts";
import { isWorkerPaused } from "../../pauses/store/pause.ts";
import { GRACE_MS_DEFAULT } from "../../../base/limits.ts";

/** A version of a task, with its workers. */
export interface RunningSchema {
  /** Undefined: it takes any input. */
  readonly schema: string | undefined;
  readonly workers: readonly {
    readonly labels: Labels;
    readonly queues: readonly string[];
    readonly slots: number;
    /** False: it drains or has left, and its version may be restarting. */
    readonly isRunning: boolean;
    /** An operator has paused or drained it. */
    readonly isPaused: boolean;
  }[];
}

/** A worker that is reconnecting will take jobs again, and one that drains will not. */
const isRunning = sql`worker.gone_at is null and not worker.is_draining`;

/**
 * The start of the restart grace period, for rows called `worker` and `manifest`. A worker that has left since then is expected back.
 * Suppose that the only worker of the old version restarts beside a worker of a new version. Without the grace period, the jobs that only
 * the old input schema accepts would be released to the new worker, and would die there. Code that declares no grace period gets the
 * default one, which only delays the failure of jobs that no other version accepts.
 */
const graceStart = sql`baton.clock() - coalesce(manifest.restart_grace_ms, ${GRACE_MS_DEFAULT}::integer) * interval '1 ms'`;
/**
 * The condition that a worker runs, or is within its grace period. That period counts from when the worker went, or from when its version
 * ceased to take jobs (`idle_since`), whichever is earlier. When it ends, the jobs that only this version accepts are offered to all
 * workers. `idle_since` matters for a worker that drains for long: it has no `gone_at` yet, so those jobs would wait for its whole drain
 * and then for the grace period. The first line is only an optimisation: no grace period is longer than RESTART_GRACE_MS_MAX.
 */
const isExpected = sql`(worker.gone_at is null or worker.gone_at > baton.clock() - ${RESTART_GRACE_MS_MAX}::integer * interval '1 ms')
  and (${isRunning} or least(worker.gone_at, manifest.idle_since, baton.clock()) > ${graceStart})`;

/** A task's schemas in the versions whose workers run or are in their grace period, the newest manifest first. */
export async function runningSchemas(
  db: Db,
  namespaceId: number,
  task: string,
): Promise<readonly RunningSchema[]> {
  const kind = task.startsWith(FUNCTION_TASK_PREFIX) ? "workflow" : "task";
  const rows = await db.query<Pick<RunningSchema, "workers"> & { readonly declared: string }>(sql`
    select definitions[own.n] as declared, running.workers
      from (select manifest_id, jsonb_agg(distinct jsonb_build_object('labels', labels, 'queues', queues, 'slots', slots, 'isRunning', ${isRunning},
                                                                  'isPaused', ${isWorkerPaused})) as workers
              from baton.worker
              join baton.manifest_worker on worker_id = worker.id
              join baton.manifest on manifest.id = manifest_id
             where worker.namespace_id = ${namespaceId} and ${isExpected} and ${task} = any(tasks)
             group by manifest_id) as running
      join baton.manifest on manifest.id = manifest_id
     cross join json_array_elements(outline -> 'declarations') with ordinality as own(declaration, n)
     where declaration ->> 'kind' = ${kind} and declaration ->> 'target' = ${task} and declaration ->> 'isRefused' is distinct from 'true'
     order by manifest.id desc`);
  return rows.map(({ declared, workers }) => ({ schema: schemaIn(readJson(declared)), workers }));
}

export interface UnservedLane {
  readonly id: number;
  /** A worker with its schemas is paused, or in its grace period. */
  readonly isWorkerExpected: boolean;
}

/**
 * Those of these lanes that have ready jobs, while no worker with the schemas that they require takes jobs.
 *
 * A paused worker takes no jobs, but is expected back. Its lane is returned, so that deployments/dispatch/schema-release.ts moves the jobs
 * that another version accepts instead of leaving them to wait. `isWorkerExpected` keeps the other jobs in the lane.
 */
export function lanesWithoutSchemas(
  db: Db,
  laneIds: readonly number[],
): Promise<readonly UnservedLane[]> {
  return db.query(sql`
    select id, expected.count > 0 as "isWorkerExpected"
      from baton.lane
     cross join lateral (select count(*), bool_or(${isRunning} and not ${isWorkerPaused}) as takes_jobs
                           from baton.worker
                           join baton.manifest_worker on worker_id = worker.id
                           join baton.manifest on manifest.id = manifest_id
                          where worker.namespace_id = lane.namespace_id and ${isExpected}
                            and lane.task = any(tasks) and lane.queue = any(queues)
                            and labels ->> ${SCHEMAS_LABEL}::text = nullif(lane.wants, '')::json ->> 'schemas') as expected
     where id = any(${laneIds}::integer[]) and takes_jobs is not true
       and exists (select from baton.job where lane_id = lane.id and is_in_line and state = 'queued' offset 0)`);
}
