/**
 * Statements about bulk changes. A row of `baton.bulk_change` has the filter, the counts, and a cursor (`after`): the highest job id that
 * was looked at. A step locks the row, changes jobs and moves the cursor in one transaction, so each job is handled once, whichever
 * server dies. The filter is stored as given, and every read narrows it with `frozenFilter`.
 */
import { textArray, uuidArray } from "../../../db/array-parameter.ts";
import type { Db } from "../../../db/db.ts";
import { sql } from "../../../db/sql.ts";
import {
  frozenFilter,
  OUT_OF_REACH,
  type WorkKind,
  type BulkChangeKind,
  type BulkChangeState,
  type BulkChangeView,
  type SkippedJob,
  type SkipReason,
} from "../domain/bulk-change.ts";
import type { JobChange } from "../domain/job-change.ts";
import type { JobFilter } from "../../jobs/domain/job-filter.ts";
import { filterConditions, isInDoubt } from "../../jobs/store/job-change.ts";

const INSTANTS = ["createdAfter", "createdBefore", "finishedAfter", "finishedBefore"] as const;

/** A filter as JSON: with texts for its instants. */
type StoredFilter = Omit<JobFilter, (typeof INSTANTS)[number]> & {
  readonly [Name in (typeof INSTANTS)[number]]?: string;
};

const isRunning = sql`state = 'running'`;

interface Row {
  readonly id: string;
  readonly namespace_id: number;
  readonly kind: BulkChangeKind;
  readonly filter: StoredFilter;
  readonly change: (Omit<JobChange, "runAt"> & { readonly runAt?: string }) | null;
  readonly reason: string | null;
  readonly by: string;
  readonly created_at: Date;
  readonly state: BulkChangeState;
  readonly finished_at: Date | null;
  readonly error: string | null;
  readonly matched_count: number;
  readonly is_partial: boolean;
  readonly changed_count: number;
  readonly skipped_count: number;
  readonly is_dry_run: boolean;
  readonly cancels_unfinished: boolean;
}
interface WholeRow extends Row {
  readonly changed_ids: readonly string[];
  readonly skipped_ids: readonly string[];
  readonly skip_reasons: readonly SkipReason[];
  /** Empty in rows from before migration 0330. */
  readonly skip_kinds: readonly WorkKind[];
  /** The names and ids of the skipped app events, by their UUIDs. */
  readonly events: Readonly<
    Record<string, { readonly name: string; readonly jobId: string }>
  > | null;
}

const COLUMNS = sql`
         id, namespace_id, kind, change, reason, by, created_at, state, finished_at, error, is_partial, is_dry_run, cancels_unfinished,
         matched_count::float8 as matched_count, changed_count::float8 as changed_count,
         skipped_count::float8 as skipped_count`;

export interface NewBulkChange extends Pick<
  BulkChangeView,
  | "id"
  | "kind"
  | "filter"
  | "change"
  | "reason"
  | "by"
  | "matchedCount"
  | "isPartial"
  | "isDryRun"
  | "cancelUnfinished"
> {
  readonly namespaceId: number;
}

/**
 * Stores a change. A repeat after a lost response meets its own row, and `on conflict` lets it succeed instead of failing on the id.
 *
 * @returns false when this many changes run in the namespace already. The count takes no lock, so concurrent calls can exceed the limit.
 *   For a repeat, it includes the change itself
 */
export async function bulkChangeInsert(
  db: Db,
  change: NewBulkChange,
  runningMax: number,
): Promise<boolean> {
  const { id, namespaceId, kind, filter, reason, by, matchedCount, isPartial } = change;
  const rows = await db.query(sql`
    insert into baton.bulk_change (id, namespace_id, kind, filter, reason, by, matched_count, is_partial, state, change, is_dry_run,
                                   cancels_unfinished)
    select ${id}, ${namespaceId}, ${kind}, ${JSON.stringify(filter)}::jsonb, ${reason ?? null}, ${by},
           ${matchedCount}, ${isPartial}, 'running', ${JSON.stringify(change.change) ?? null}::jsonb,
           ${change.isDryRun === true}, ${change.cancelUnfinished === true}
     where (select count(*) from baton.bulk_change where namespace_id = ${namespaceId} and ${isRunning}) < ${runningMax}
    -- A try whose answer was lost may have written it.
    on conflict (id) do update set id = excluded.id
    returning id`);
  return rows.length > 0;
}

/** The latest changes, newest first. A filter's `jobIds` are cut to the first 10. */
export async function bulkChangeList(
  db: Db,
  namespaceId: number,
  limit: number,
): Promise<readonly BulkChangeView[]> {
  const rows = await db.query<Row>(sql`
    select ${COLUMNS},
           case when filter ? 'jobIds'
                then jsonb_set(filter, '{jobIds}', jsonb_path_query_array(filter, '$.jobIds[0 to 9]'))
                else filter
           end as filter
      from baton.bulk_change
     where namespace_id = ${namespaceId}
     order by id desc
     limit ${limit}`);
  return rows.map(toView);
}

export async function bulkChangeGet(
  db: Db,
  namespaceId: number,
  id: string,
): Promise<BulkChangeView | undefined> {
  const [row] = await db.query<WholeRow>(sql`
    select ${COLUMNS}, filter, changed_ids, skipped_ids, skip_reasons, skip_kinds,
           (select json_object_agg(uuid, json_build_object('name', name, 'jobId', app_event.id))
              from baton.app_event where 'event' = any(skip_kinds) and uuid = any(skipped_ids)) as events
      from baton.bulk_change
     where id = ${id} and namespace_id = ${namespaceId}`);
  if (row === undefined) return undefined;
  const skipped = row.skipped_ids.map((jobId, index): SkippedJob => ({
    jobId,
    reason: row.skip_reasons[index] ?? "changed_meanwhile",
    ...((row.skip_kinds[index] ?? "job") !== "job" && { kind: row.skip_kinds[index] }),
    ...row.events?.[jobId],
  }));
  return { ...toView(row), changedIds: row.changed_ids, skipped };
}

/** A change that is carried out. */
export interface RunningChange {
  readonly id: string;
  readonly namespaceId: number;
  readonly kind: BulkChangeKind;
  readonly filter: JobFilter;
  /** Empty for the other kinds. A delay counts from the beginning of the bulk change, so all its jobs get one start time. */
  readonly change: JobChange;
  readonly reason: string | undefined;
  readonly by: string;
  /** The cursor: jobs with ids up to this one were looked at. */
  readonly after: string;
  /** These three are of an erasure, which goes through its work twice. */
  readonly isDryRun: boolean;
  readonly cancelUnfinished: boolean;
  readonly isSecondPass: boolean;
}

/** The running change whose last step is the longest ago. Locks nothing. */
export async function bulkChangeNext(db: Db): Promise<string | undefined> {
  const [row] = await db.query<{ readonly id: string }>(
    sql`select id from baton.bulk_change where ${isRunning} order by stepped_at limit 1`,
    "bulk_change_next",
  );
  return row?.id;
}

/**
 * Locks a running change, unless another server works on it. It checks the state again, or a change that an operator has just stopped would
 * still change another step's jobs.
 */
export async function bulkChangeLock(tx: Db, id: string): Promise<RunningChange | undefined> {
  const [row] = await tx.query<Row & { readonly after: string; readonly is_second_pass: boolean }>(
    sql`
    select ${COLUMNS}, filter, after, is_second_pass
      from baton.bulk_change
     where id = ${id} and ${isRunning}
       for update skip locked`,
    "bulk_change_lock",
  );
  if (row === undefined) return undefined;
  const { filter, reason, by, createdAt, change: { delayMs, ...given } = {} } = toView(row);
  const change =
    delayMs === undefined ? given : { ...given, runAt: new Date(createdAt.getTime() + delayMs) };
  const { namespace_id: namespaceId, kind, after } = row;
  const ofErasure = {
    isDryRun: row.is_dry_run,
    cancelUnfinished: row.cancels_unfinished,
    isSecondPass: row.is_second_pass,
  };
  return { id, namespaceId, kind, filter, change, reason, by, after, ...ofErasure };
}

export interface BulkStep {
  /** The last job that was looked at. */
  readonly after: string;
  readonly changedIds: readonly string[];
  readonly skipped: readonly SkippedJob[];
  readonly isLast: boolean;
  /** The next step belongs to the second pass of an erasure. */
  readonly isSecondPass?: boolean;
}

/** Notes how far a locked change has come. @param keptMax ids of each kind that are kept */
export async function bulkChangeAdvance(
  tx: Db,
  id: string,
  { after, changedIds, skipped, isLast, isSecondPass = false }: BulkStep,
  keptMax: number,
): Promise<void> {
  await tx.query(
    sql`
    update baton.bulk_change
       set after = ${after},
           stepped_at = baton.clock(),
           changed_count = changed_count + ${changedIds.length}::integer,
           skipped_count = skipped_count + ${skipped.length}::integer,
           changed_ids = (changed_ids || ${uuidArray(changedIds)}::uuid[])[:${keptMax}::integer],
           skipped_ids = (skipped_ids || ${uuidArray(skipped.map(({ jobId }) => jobId))}::uuid[])[:${keptMax}::integer],
           skip_reasons = (skip_reasons || ${textArray(skipped.map(({ reason }) => reason))}::text[])[:${keptMax}::integer],
           skip_kinds = (array_fill('job'::text, array[cardinality(skipped_ids) - cardinality(skip_kinds)]) || skip_kinds
                         || ${textArray(skipped.map(({ kind = "job" }) => kind))}::text[])[:${keptMax}::integer],
           is_second_pass = ${isSecondPass},
           state = case when ${isLast} then 'done' else state end,
           finished_at = case when ${isLast} then baton.clock() end
     where id = ${id}`,
    "bulk_change_advance",
  );
}

/** Lets all other running changes go first. */
export async function bulkChangeDefer(db: Db, id: string): Promise<void> {
  await db.query(sql`
    update baton.bulk_change set stepped_at = baton.clock() where id = ${id} and ${isRunning}`);
}

/** Ends a change before its last job. Waits for the step that runs. @returns false when it is over already */
export async function bulkChangeEnd(
  db: Db,
  id: string,
  state: "stopped" | "failed",
  error?: string,
): Promise<boolean> {
  const rows = await db.query(sql`
    update baton.bulk_change
       set state = ${state}, finished_at = baton.clock(), error = ${error ?? null}
     where id = ${id} and ${isRunning}
    returning id`);
  return rows.length > 0;
}

export async function bulkChangePrune(db: Db, daysKept: number, limit: number): Promise<number> {
  const rows = await db.query(sql`
    delete from baton.bulk_change
     where id in (select id
                    from baton.bulk_change
                   where finished_at < baton.clock() - ${daysKept}::integer * interval '1 day'
                   order by finished_at
                   limit ${limit})
    returning id`);
  return rows.length;
}

/** Dead jobs that match, oldest first. Locks nothing. */
export function deadFind(
  tx: Db,
  change: Pick<RunningChange, "namespaceId" | "filter" | "after">,
  limit: number,
): Promise<
  readonly {
    readonly id: string;
    readonly run_id: string | null;
    readonly is_in_doubt: boolean;
    readonly unique_key: string | null;
  }[]
> {
  return tx.query(sql`
    select job.id, job.run_id, job.unique_key, ${isInDoubt} as is_in_doubt
      from baton.job_dead as job
     where ${filterConditions(change.namespaceId, { ...change.filter, includeRepaired: true }, false)} and job.id > ${change.after}
     order by job.id
     limit ${limit}`);
}

function toView(row: Row): BulkChangeView {
  const isErasure = row.kind === "erase";
  const given: JobFilter = {
    ...row.filter,
    createdAfter: dateOf(row.filter.createdAfter),
    createdBefore: dateOf(row.filter.createdBefore),
    finishedAfter: dateOf(row.filter.finishedAfter),
    finishedBefore: dateOf(row.filter.finishedBefore),
  };
  return {
    id: row.id,
    kind: row.kind,
    filter: frozenFilter(row.kind, given, row.created_at),
    change: row.change === null ? undefined : { ...row.change, runAt: dateOf(row.change.runAt) },
    reason: row.reason ?? undefined,
    by: row.by,
    state: row.state,
    createdAt: row.created_at,
    finishedAt: row.finished_at ?? undefined,
    error: row.error ?? undefined,
    // An erasure counts its work only as it goes.
    matchedCount: isErasure ? row.changed_count + row.skipped_count : row.matched_count,
    isPartial: isErasure ? row.state !== "done" : row.is_partial,
    changedCount: row.changed_count,
    skippedCount: row.skipped_count,
    ...(isErasure && {
      isDryRun: row.is_dry_run,
      cancelUnfinished: row.cancels_unfinished,
      outOfReach: OUT_OF_REACH,
    }),
  };
}

function dateOf(text: string | undefined): Date | undefined {
  return text === undefined ? undefined : new Date(text);
}
