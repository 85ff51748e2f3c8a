/** Statements that read the unfinished work with which new code is compared. All of them are bounded. */
import { COUNT_MAX } from "../../base/limits.ts";
import { readableJson, sql, type Db, type Statement } from "../../db/sql.ts";
import type { Mapping } from "../../engine/deployments/domain/templates.ts";
import { inNamespace } from "../../engine/jobs/store/namespace.ts";

/** How many inputs a deployment's check reads for each task, function or order. That is enough to find a changed field, and keeps the check quick. */
const INPUTS_MAX = 10_000;
const INPUT_BYTES_MAX = 32 * 1024 * 1024;
const RUNS_READ_MAX = 100_000;
const VERSIONS_MAX = 1_000;

export interface Place {
  readonly task: string;
  readonly queue: string;
}

/** Each queue in which one of these tasks has had a job or a worker. */
export function taskQueues(
  db: Db,
  namespaceId: number,
  tasks: readonly string[],
): Promise<readonly Place[]> {
  return db.query(sql`
    select distinct task, queue from baton.lane where namespace_id = ${namespaceId} and task = any(${tasks}::text[]) order by task, queue`);
}

/** The distinct tasks and queues of the workers that have not left. */
export function workerQueues(
  db: Db,
  namespaceId: number,
): Promise<readonly Readonly<Record<"tasks" | "queues", readonly string[]>>[]> {
  return db.query(sql`
    select distinct tasks, queues from baton.worker where namespace_id = ${namespaceId} and gone_at is null`);
}

export async function jobCountIn(db: Db, namespaceId: number, place: Place): Promise<number> {
  const [row] = await db.query<{ readonly count: number }>(sql`
    select count(*) as count from (select from baton.job where ${inNamespace(namespaceId, place)} limit ${COUNT_MAX}) as job`);
  return row?.count ?? 0;
}

/** The versions of workflows that have unfinished runs. A deployment does not reach pinned runs. */
export function runningDefinitions(
  db: Db,
  namespaceId: number,
): Promise<readonly { readonly definition: unknown; readonly count: number }[]> {
  return db.query(sql`
    select workflow.definition, used.count
      from (select workflow as name, workflow_version as version, count(*) as count
              from (select workflow, workflow_version from baton.run
                     where namespace_id = ${namespaceId} and pinned_version is null order by id limit ${RUNS_READ_MAX}) as run
             group by 1, 2) as used
      join baton.workflow using (name, version)
     where workflow.namespace_id = ${namespaceId}
     order by name, version
     limit ${VERSIONS_MAX}`);
}

export interface WorkInput {
  readonly id: string;
  readonly input: string;
  readonly mapping: Mapping | null;
}

/** The JSON inputs of the oldest unfinished jobs of a task. */
export function jobInputsOf(
  db: Db,
  namespaceId: number,
  task: string,
): Promise<readonly WorkInput[]> {
  return db.query(
    withinBytes(sql`
      select id, input, options -> 'mapping' as mapping
        from baton.job
       where ${inNamespace(namespaceId, { task })} and input_content_type is null
       order by id`),
  );
}

/** The inputs of the oldest unfinished runs of a workflow that are not pinned. */
export function runInputsOf(
  db: Db,
  namespaceId: number,
  workflow: string,
): Promise<readonly WorkInput[]> {
  return db.query(
    withinBytes(sql`
      select id, input, ${readableJson(sql`state`)} -> 'mapping' as mapping
        from baton.run
       where namespace_id = ${namespaceId} and workflow = ${workflow} and pinned_version is null
       order by id`),
  );
}

export interface OrderedJob {
  readonly id: string;
  readonly isDead: boolean;
  /** The values of its keys in this order. */
  readonly keys: readonly string[];
  readonly queue: string;
  readonly input: string;
  readonly inputContentType: string | null;
  readonly tags: readonly string[] | null;
}

/** The dead or the unfinished jobs that have a turn in the order of a limit. */
export function orderedJobs(
  db: Db,
  limitId: number,
  isDead: boolean,
): Promise<readonly OrderedJob[]> {
  const isOwn = sql`key >= ${`${limitId}:`} and key < ${`${limitId};`}`;
  return db.query(
    withinBytes(sql`
      select job.id, ${isDead}::boolean as "isDead", job.input, job.input_content_type as "inputContentType", job.tags,
             (select queue from baton.lane where id = job.lane_id) as queue,
             array(select substr(key, strpos(key, ':') + 1) from baton.job_turn where job_id = job.id and ${isOwn}) as keys
        from (select distinct job_id
                from (select job_id from baton.job_turn where ${isOwn} and ${isDead ? sql`is_dead` : sql`not is_dead`}
                       order by key limit ${INPUTS_MAX}) as first) as turn
       cross join lateral (select id, lane_id, input, input_content_type, tags
                             from ${isDead ? sql`baton.job_dead` : sql`baton.job`} where id = turn.job_id limit 1) as job
       order by job.id`),
  );
}

/** @param rows ordered, with `id` and `input` */
function withinBytes(rows: Statement): Statement {
  return sql`
    select *
      from (select *, sum(octet_length(input)) over (order by id) - octet_length(input) as bytes_before
              from (${rows} limit ${INPUTS_MAX}) as first) as counted
     where bytes_before < ${INPUT_BYTES_MAX}
     order by id`;
}
