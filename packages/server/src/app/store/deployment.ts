/** Statements about the workers and the work that depend on deployed code. */
import { COUNT_MAX } from "../../base/limits.ts";
import { textArray } from "../../db/array-parameter.ts";
import { readableJson, sql, type Db, type Statement } from "../../db/sql.ts";
import { FUNCTION_TASK_PREFIX } from "../../engine/jobs/domain/job.ts";
import type { Mapping } from "../../engine/deployments/domain/templates.ts";
import { CODE_LABEL_PREFIX, CODE_VALUE_PREFIX } from "../../engine/jobs/domain/code-versions.ts";
import type { FunctionVersionView, ManifestView } from "../domain/deployments/deployment-view.ts";
import { isActiveSchedule } from "../../engine/pauses/store/pause.ts";
import { isOpen } from "../../engine/workers/store/worker.ts";

const WORKERS_MAX = 20;
const VERSIONS_MAX = 1_000;
const RUNS_READ_MAX = 100_000;

export function manifestWorkers(
  db: Db,
  namespaceId: number,
): Promise<readonly (Pick<ManifestView, "workers" | "workerCount"> & { readonly id: number })[]> {
  return db.query(sql`
    select manifest_id as id, count(*) as "workerCount",
           to_json((array_agg(json_build_object('id', instance, 'name', name) order by name, worker.id))[1:${WORKERS_MAX}]) as workers
      from baton.worker
      join baton.manifest_worker on worker_id = worker.id
     where namespace_id = ${namespaceId} and gone_at is null
     group by manifest_id`);
}

/** Those without a worker first. It skips through the index of pinned runs from version to version. */
export function functionVersions(
  db: Db,
  namespaceId: number,
): Promise<readonly FunctionVersionView[]> {
  const pinned = sql`select workflow, pinned_version from baton.run where namespace_id = ${namespaceId} and pinned_version is not null`;
  const first = sql`order by workflow, pinned_version limit 1`;
  return db.query(sql`
    with recursive pin(workflow, version) as (
      (${pinned} ${first})
      union all
      select next.* from pin cross join lateral (${pinned} and (workflow, pinned_version) > (pin.workflow, pin.version) ${first}) as next
    ), served as (
      select substr(key, ${CODE_LABEL_PREFIX.length + 1}::integer) as workflow, substr(value, ${CODE_VALUE_PREFIX.length + 1}::integer) as version,
             count(distinct worker.id) as workers, array_remove(array_agg(distinct manifest_id::text), null) as manifests
        from baton.worker
       cross join jsonb_each_text(labels::jsonb)
        left join baton.manifest_worker on worker_id = worker.id
       where namespace_id = ${namespaceId} and ${isOpen} and starts_with(key, ${CODE_LABEL_PREFIX})
       group by 1, 2
    ), unpinned as (
      select workflow, count(*) as runs
        from (select workflow, pinned_version from baton.run where namespace_id = ${namespaceId} order by id desc limit ${RUNS_READ_MAX}) as run
       where pinned_version is null
       group by workflow
    ), code as (
      select * from pin full join served using (workflow, version) order by workers is not null, workflow, version limit ${VERSIONS_MAX}
    )
    select workflow, version as "codeVersion", coalesce(workers, 0) as "workerCount", to_json(coalesce(manifests, '{}')) as "manifestIds",
           ${bounded(sql`${pinned} and workflow = code.workflow and pinned_version = code.version`)} as "pinnedCount",
           coalesce(runs, 0) as "unpinnedCount"
      from code
      left join unpinned using (workflow)
     order by workers is not null, workflow, version`);
}

export function openJobCount(db: Db, namespaceId: number, task: string): Promise<number> {
  return count(
    db,
    sql`select from baton.job where lane_id in (select id from baton.lane where namespace_id = ${namespaceId} and task = ${task})`,
  );
}

export interface TemplateUse extends Omit<Mapping, "from"> {
  readonly target: string;
  readonly count: number;
}

/** The templates that have made the inputs of the unfinished jobs and unpinned runs of these targets. */
export function templateUses(
  db: Db,
  namespaceId: number,
  targets: readonly string[],
): Promise<readonly TemplateUse[]> {
  // As `currentMapping`: after `continueAsNew`, the input is no longer that of a template.
  const inputHash = sql`translate(encode(sha256(convert_to(input, 'utf8')), 'base64'), '+/=', '-_')`;
  const names = sql`${textArray(targets)}::text[]`;
  return db.query(sql`
    select target, mapping ->> 'kind' as kind, mapping ->> 'name' as name, mapping ->> 'hash' as hash, count(*) as count
      from (select lane.task as target, options -> 'mapping' as mapping, null as input
              from baton.job
              join baton.lane on lane.id = lane_id
             where lane.namespace_id = ${namespaceId} and lane.task = any(${names}) and run_id is null
             union all
            select ${FUNCTION_TASK_PREFIX}::text || workflow, (${readableJson(sql`state`)} -> 'mapping')::jsonb, input
              from baton.run
             where namespace_id = ${namespaceId} and ${FUNCTION_TASK_PREFIX}::text || workflow = any(${names}) and pinned_version is null) as work
     where mapping ->> 'kind' is not null
       and (input is null or mapping ->> 'inputHash' = ${inputHash})
     group by 1, 2, 3, 4
     order by 1, 3, 4
     limit ${COUNT_MAX}`);
}

export function openRunCount(db: Db, namespaceId: number, workflow: string): Promise<number> {
  return count(
    db,
    sql`select from baton.run where namespace_id = ${namespaceId} and workflow = ${workflow}`,
  );
}

/** The jobs that have a place in the order of a limit. */
export async function turnCounts(
  db: Db,
  limitId: number,
): Promise<{ readonly open: number; readonly dead: number }> {
  const turns = sql`select from baton.job_turn where key >= ${`${limitId}:`} and key < ${`${limitId};`}`;
  return {
    open: await count(db, sql`${turns} and not is_dead`),
    dead: await count(db, sql`${turns} and is_dead`),
  };
}

export interface Feeder {
  readonly kind: "subscription" | "schedule" | "webhook";
  readonly name: string;
}

/** One of the things that start jobs of a task. */
export async function taskFeeder(
  db: Db,
  namespaceId: number,
  task: string,
): Promise<Feeder | undefined> {
  const [row] = await db.query<Feeder>(sql`
    select 'subscription' as kind, id::text as name from baton.app_subscription where namespace_id = ${namespaceId} and definition ->> 'task' = ${task}
     union all
    select 'schedule', name from baton.schedule where namespace_id = ${namespaceId} and target -> 'job' ->> 'task' = ${task} and ${isActiveSchedule}
     union all
    select 'webhook', name from baton.webhook where namespace_id = ${namespaceId} and definition ->> 'task' = ${task}
     limit 1`);
  return row;
}

function bounded(rows: Statement): Statement {
  return sql`(select count(*) from (${rows} limit ${COUNT_MAX}) as counted)`;
}

async function count(db: Db, rows: Statement): Promise<number> {
  const [row] = await db.query<{ readonly count: number }>(sql`select ${bounded(rows)} as count`);
  return row?.count ?? 0;
}
