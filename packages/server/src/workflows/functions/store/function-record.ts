/**
 * Statements about the histories of durable functions, in `baton.function_record`.
 *
 * Only a transaction that has locked the run appends to its history, so records get their numbers without gaps. A checkpoint also needs its
 * fence: its job and attempt must still be the run's activation. Otherwise a worker that has lost its lease could add records beside its
 * successor. Each row has the running total `total_bytes`, so the last row gives the size of a history.
 */
import { hasOpaque, storedBytesOf } from "@baton/sdk/internal";

import { integerArray, textArray, uuidArray } from "../../../db/array-parameter.ts";
import { BatchColumns, nameFor } from "../../../db/batch-columns.ts";
import { ms } from "../../../db/clock.ts";
import type { Db } from "../../../db/db.ts";
import { readableJson, sql, type Statement } from "../../../db/sql.ts";
import { PAUSED_BY_BATON } from "../../../engine/pauses/domain/pause.ts";
import type { Checkpoint } from "../domain/checkpoint.ts";
import {
  HISTORY_BYTES_MAX,
  RECORDS_MAX,
  type NewRecord,
  type RecordHeader,
  type StepRecord,
} from "../domain/history.ts";
import { ALL_RUNS } from "../../runs/store/run-tree.ts";
import { isRunPaused, withAdvanced, type AdvancedRun } from "../../runs/store/run.ts";

export interface NewRecords {
  readonly runId: string;
  /** The revision of the run that adds the records. */
  readonly revision: number;
  readonly records: readonly NewRecord[];
}

export interface ScopedCheckpoint extends Checkpoint {
  readonly namespaceId: number;
}

interface RecordRow {
  readonly run_id: string;
  readonly revision: number;
  readonly number: number;
  readonly at_ms: number;
  readonly head: RecordHeader;
  readonly output: string | null;
  readonly output_bytes?: number | null;
  readonly output_start?: string;
}

const columns = sql`run_id, revision, number, ${ms(sql`at`)} as at_ms, head::json as head`;

function toRecord({
  number,
  at_ms: atMs,
  head,
  output,
  output_bytes: outputBytes,
  output_start: outputStart,
}: RecordRow): StepRecord {
  if (typeof outputBytes === "number")
    return { ...head, number, atMs, outputBytes, ...(outputStart && { outputStart }) };
  return output === null ? { ...head, number, atMs } : { ...head, number, atMs, output };
}

/** The size of the history of the run with this id, as a lateral subquery with one row. */
function sizeOf(runId: Statement): Statement {
  return sql`lateral (
             select coalesce(max(number), 0) as count, coalesce(max(total_bytes), 0) as bytes
               from (select number, total_bytes from baton.function_record
                      where run_id = ${runId} order by revision desc, number desc limit 1) as last)`;
}

/** A run that is ending has twice the room, for its compensations. */
const ROOM = sql`(1 + run.is_ending::integer)`;
const isFull = sql`(size.count >= ${RECORDS_MAX}::integer * ${ROOM} or size.bytes >= ${HISTORY_BYTES_MAX}::bigint * ${ROOM})`;

/**
 * What the large values that an output refers to count against the history's size. They are stored elsewhere, but a worker keeps them in
 * memory with the history. They are scaled so that 1 GiB of them fills a history.
 */
function storedWeightOf(output: string = ""): number {
  return Math.ceil((Math.min(2 ** 30, storedBytesOf(output)) * HISTORY_BYTES_MAX) / 2 ** 30);
}

/** @param sizes a relation with the `id`, `count` and `bytes` of the histories that are appended to */
function insertRecords(histories: readonly NewRecords[], sizes: Statement): Statement {
  const rows = histories.flatMap(({ runId, revision, records }) => {
    let bytes = 0;
    return records.map((record, index) => {
      const { output } = record;
      const head = JSON.stringify({ ...record, output: undefined });
      bytes += Buffer.byteLength(head) + Buffer.byteLength(output ?? "");
      if (hasOpaque(output)) bytes += storedWeightOf(output);
      return { runId, revision, ordinal: index + 1, bytes: Math.min(bytes, 2 ** 30), head, output };
    });
  });
  const column = new BatchColumns(rows);
  return sql`
    insert into baton.function_record (run_id, revision, number, total_bytes, head, output)
    select run_id, revision, size.count + ordinal, size.bytes + new.bytes, head, output
      from (select ${column.uuid((row) => row.runId)} as run_id,
                   ${column.integer((row) => row.revision)} as revision,
                   ${column.integer((row) => row.ordinal)} as ordinal,
                   ${column.integer((row) => row.bytes)} as bytes,
                   ${column.text((row) => row.head)} as head,
                   ${column.text((row) => row.output)} as output) as new
      join ${sizes} as size on size.id = new.run_id`;
}

/** Appends to the histories of different locked runs, and writes the new states of these or others. */
export async function recordInsert(
  tx: Db,
  histories: readonly NewRecords[],
  advanced: readonly AdvancedRun[],
): Promise<void> {
  const ids = new BatchColumns(histories).uuid(({ runId }) => runId);
  const sizes = sql`(select id, count, bytes from (select ${ids} as id) as run cross join ${sizeOf(sql`run.id`)} as size)`;
  await tx.query(
    sql`${withAdvanced(advanced)} ${insertRecords(histories, sizes)}`,
    nameFor(
      "function_record_insert",
      advanced,
      histories,
      histories.flatMap(({ records }) => records),
    ),
  );
}

/**
 * Joins the checkpoints (the relation `told`) with their `run`, the `size` of its history, and their `job`. A checkpoint has no row unless
 * its job is the run's activation, and still runs in the checkpoint's attempt.
 *
 * The lateral subqueries force one index lookup each: as plain joins, the generic plan took quadratic time.
 */
function fenced(
  checkpoints: readonly ScopedCheckpoint[],
  locks = { run: sql`offset 0`, job: sql`offset 0` },
): Statement {
  const column = new BatchColumns(checkpoints);
  return sql`(select ${column.uuid(({ runId }) => runId)} as run_id,
                   ${column.uuid(({ jobId }) => jobId)} as job_id,
                   ${column.integer(({ attempt }) => attempt)} as attempt,
                   ${column.integer(({ namespaceId }) => namespaceId)} as namespace_id,
                   ${column.integer(({ revision }) => revision)} as revision,
                   ${column.integer((_checkpoint, index) => index)} as index) as told
     cross join lateral (
             select id, namespace_id, revision, workflow, paused_at, is_ending, state from baton.run
              where id = told.run_id and ${readableJson(sql`state`)} #>> '{function,job,id}' = told.job_id::text
              ${locks.run}) as run
     cross join lateral (
             select cancel_requested_at from baton.job
              where id = told.job_id and attempt = told.attempt and worker_id is not null and run.namespace_id = told.namespace_id
              ${locks.job}) as job
     cross join ${sizeOf(sql`run.id`)} as size`;
}

/** No step may start: the job is being cancelled, or the run is paused. A pause does not apply to a run that is ending. */
const isPausedOrStopping = sql`(job.cancel_requested_at is not null or not run.is_ending and ${isRunPaused})`;

/**
 * The first records of a run that awaits its pin need a decision. Searching the text is far cheaper than parsing the state again, and a
 * false match only costs a transaction.
 */
const mayAwaitPin = sql`(strpos(run.state::text, '"awaitsPin":true') > 0)`;

/**
 * The fast path: commits the plain checkpoints (see `isPlain`) of different runs in one statement, without a decision.
 *
 * It leaves out a checkpoint whose run is paused, stopping, full or awaiting its pin, and the caller passes that to a transaction. It also
 * leaves out a run that has changed since the checkpoint's revision, so a repeat after a lost response appends nothing. Locked rows are
 * skipped, so one busy run does not delay the batch. The lock on the job keeps it from passing to another worker before the commit, which
 * would then replay without these records.
 *
 * @returns for each run that was appended to, the number of its records before, and the time of the new ones
 */
export function checkpointAppend(
  db: Db,
  checkpoints: readonly ScopedCheckpoint[],
): Promise<readonly { readonly id: string; readonly count: number; readonly at_ms: number }[]> {
  const histories = checkpoints.map(({ runId, revision, records }) => ({
    runId,
    revision: revision + 1,
    records: records.map(({ record }) => record),
  }));
  return db.query(
    sql`
    with free as materialized (
      select run.id, size.count, size.bytes
        from ${fenced(checkpoints, { run: sql`for no key update skip locked`, job: sql`for share skip locked` })}
       where run.revision = told.revision and not ${isPausedOrStopping} and not ${isFull} and not ${mayAwaitPin}
    ), advanced as (
      update baton.run set revision = revision + 1 where id = any(array(select id from free))
    ), appended as (
      ${insertRecords(histories, sql`free`)}
    )
    select id, count, ${ms(sql`baton.clock()`)} as at_ms from free`,
    nameFor(
      "checkpoint_append",
      checkpoints,
      histories.flatMap(({ records }) => records),
    ),
  );
}

export interface FenceRow {
  /** The index of the checkpoint in the given list, from 0. */
  readonly index: number;
  readonly revision: number;
  /** The number of records in the run's history. */
  readonly count: number;
  readonly is_held: boolean;
  readonly is_full: boolean;
}

function fenceFacts(rows: Statement): Statement {
  return sql`
    select told.index, run.revision, size.count, ${isPausedOrStopping} as is_held, ${isFull} as is_full
      from ${rows}`;
}

/** A row for each checkpoint whose fence is valid. Locks nothing. */
export function checkpointFences(
  db: Db,
  checkpoints: readonly ScopedCheckpoint[],
): Promise<readonly FenceRow[]> {
  return db.query(fenceFacts(fenced(checkpoints)), nameFor("checkpoint_fences", checkpoints));
}

/** Like {@link checkpointFences}, and locks the jobs in the order of the list. The caller must have locked their runs. */
export function checkpointLock(
  tx: Db,
  checkpoints: readonly ScopedCheckpoint[],
): Promise<readonly FenceRow[]> {
  return tx.query(
    fenceFacts(fenced(checkpoints, { run: sql`offset 0`, job: sql`for no key update` })),
    nameFor("checkpoint_lock", checkpoints),
  );
}

/**
 * A page of history ends with the revision that passes this size. Revisions are never split, because the next page is asked for by
 * revision.
 */
export const PAGE_BYTES = 512 * 1024;

export interface RecordRange {
  readonly runId: string;
  /** Exclusive. */
  readonly from: number;
  readonly to: number;
}

/** For each range its first page, and the revision with which that ends. */
export async function recordPages(
  db: Db,
  ranges: readonly RecordRange[],
): Promise<readonly { readonly records: readonly StepRecord[]; readonly revision: number }[]> {
  const inRange = sql`run_id = told.id and revision > told.first and revision <= told.last`;
  const rows = await db.query<RecordRow & { readonly index: number; readonly cut: number }>(
    sql`
    select told.place::integer - 1 as index, page.cut, record.*
      from unnest(${uuidArray(ranges.map(({ runId }) => runId))}::uuid[],
                  ${integerArray(ranges.map(({ from }) => from))}::integer[],
                  ${integerArray(ranges.map(({ to }) => to))}::integer[]) with ordinality as told(id, first, last, place)
     cross join lateral (
             select coalesce((select revision from baton.function_record
                               where ${inRange}
                                 and total_bytes > (select total_bytes + ${PAGE_BYTES}::integer from baton.function_record
                                                     where ${inRange} order by revision, number limit 1)
                               order by revision, number limit 1), told.last) as cut offset 0) as page
     cross join lateral (
             select ${columns}, output from baton.function_record
              where ${inRange} and revision <= page.cut offset 0) as record
     order by told.place, record.number`,
    "function_record_pages",
  );
  const pages = Map.groupBy(await withoutReplacedResults(db, rows), ({ index }) => index);
  return ranges.map(({ to }, index) => {
    const page = pages.get(index) ?? [];
    return { records: page.map(toRecord), revision: page[0]?.cut ?? to };
  });
}

/**
 * Drops the outputs that an operator has given and later replaced. Workers decode every output of a history, including discarded ones. So a
 * result that was given under a wrong encryption key would pause its run even after its correction.
 */
async function withoutReplacedResults<Row extends RecordRow>(
  db: Db,
  rows: readonly Row[],
): Promise<readonly Row[]> {
  const runIds = rows.filter(({ head }) => head.isDecided === true).map((row) => row.run_id);
  if (runIds.length === 0) return rows;
  const given = await db.query<Omit<RecordRow, "output">>(sql`
    select ${columns} from baton.function_record
     where run_id = any(${uuidArray(runIds)}::uuid[]) and strpos(head, '"isDecided":true') > 0
     order by number`);
  const stepOf = (row: Omit<RecordRow, "output">): string => `${row.run_id} ${row.head.name}`;
  const latest = new Map(given.map((row) => [stepOf(row), row.number]));
  return rows.map((row) =>
    row.head.isDecided === true && row.number < (latest.get(stepOf(row)) ?? 0)
      ? { ...row, output: null }
      : row,
  );
}

/** A table and a condition for the records of a run: its history, or that of an archived generation. */
function recordsOf(runId: string, generation: number | undefined): Statement {
  return generation === undefined
    ? sql`baton.function_record where run_id = ${runId}`
    : sql`baton.run_generation where run_id = ${runId} and generation = ${generation} and number > 0`;
}

/** The records after a revision, with the outputs of at most `outputBytesMax`. @param generation an archived one */
export async function recordList(
  db: Db,
  runId: string,
  revision = 0,
  outputBytesMax = 0,
  generation?: number,
): Promise<readonly StepRecord[]> {
  const rows = await db.query<RecordRow>(
    sql`
    select ${columns}, case when octet_length(output) <= ${outputBytesMax}::integer then output end as output,
           case when octet_length(output) > nullif(${outputBytesMax}::integer, 0) then octet_length(output) end as output_bytes
      from ${recordsOf(runId, generation)} and revision > ${revision}
     order by revision, number`,
    generation === undefined ? "function_record_list" : undefined,
  );
  return rows.map(toRecord);
}

/** The latest records of one step, oldest first. Only the last one that has succeeded has its output. @param generation an archived one */
export async function recordsOfStep(
  db: Db,
  runId: string,
  name: string,
  limit: number,
  generation?: number,
): Promise<readonly StepRecord[]> {
  const rows = await db.query<RecordRow>(sql`
    select ${columns},
           case when number = max(number) filter (where strpos(head, '"state":"succeeded"') > 0) over () then output end as output
      from ${recordsOf(runId, generation)} and strpos(head, ${`"name":${JSON.stringify(name)}`}) > 0
     order by number desc
     limit ${limit}`);
  return rows.map(toRecord).toReversed();
}

/**
 * A whole history, with only the outputs that the decider reads: those of markers, signals, `random` and `uuid`. Of the results of steps
 * and tasks it gets the size and the first characters, which show whether a result may be a list. The plans of repairs and the
 * forwarding of messages read histories with it too.
 */
export async function recordListForDecider(db: Db, runId: string): Promise<readonly StepRecord[]> {
  const rows = await db.query<RecordRow>(
    sql`
    select ${columns}, case when head ~ '"name":"[(]|"kind":"(signal|random|uuid)"' then output end as output,
           case when head ~ '"kind":"(step|task)"' and head !~ '"name":"[(]' and output <> 'null' then octet_length(output) end as output_bytes,
           coalesce(substr(output, 1, 16), '') as output_start
      from baton.function_record
     where run_id = ${runId}
     order by revision, number`,
    "function_record_list_for_decider",
  );
  return rows.map(toRecord);
}

export async function runIsMismatched(db: Db, id: string): Promise<boolean> {
  return (
    (await db.query(sql`select from baton.run where id = ${id} and paused_by = ${PAUSED_BY_BATON}`))
      .length > 0
  );
}

/**
 * Whether the worker that ran a function's finished job is still connected, is not draining, and is the newest worker with that function. A
 * retry then knows that no newer code has been deployed.
 */
export async function isSameDeployment(db: Db, jobId: string): Promise<boolean> {
  const rows = await db.query(sql`
    select from baton.job_finished as job
      join baton.lane on lane.id = job.lane_id
     cross join lateral (
             select id, is_draining, detached_at from baton.worker
              where namespace_id = lane.namespace_id and gone_at is null and lane.task = any(tasks)
              order by id desc limit 1) as newest
     where job.id = ${jobId} and newest.id = job.worker_id and not newest.is_draining and newest.detached_at is null`);
  return rows.length > 0;
}

/** Further paused runs are not woken at once. Their own probe timers find the new code. */
const MISMATCHED_MAX = 10_000;

/** The runs of a function that have paused themselves for a mismatch. */
export function runsMismatched(
  db: Db,
  namespaceId: number,
  workflow: string,
): Promise<readonly { readonly id: string }[]> {
  return db.query(sql`
    select id from baton.run
     where namespace_id = ${namespaceId} and workflow = ${workflow} and paused_at is not null and paused_by = ${PAUSED_BY_BATON}
     order by id
     limit ${MISMATCHED_MAX}`);
}

/** The most runs that one worker's registration wakes. */
const WOKEN_MAX = 100_000;

/**
 * The runs of a function that may wait in one of these removed steps: their state has a name that begins like one. A false match only wakes
 * a run. The state is searched as text, because the `json` functions refuse a document that has a NUL anywhere.
 */
export async function runsWaitingIn(
  db: Db,
  namespaceId: number,
  workflow: string,
  steps: readonly string[],
): Promise<readonly { readonly id: string }[]> {
  const waits = steps.filter((step) => !step.startsWith("("));
  if (waits.length === 0) return [];
  return db.query(sql`
    select id from baton.run
     where namespace_id = ${namespaceId} and workflow = ${workflow}
       and exists (
             select from unnest(${textArray(waits)}::text[]) as removed(step)
              where strpos(state::text, '"name":' || regexp_replace(to_json(step)::text, '\\*?"$', '')) > 0)
     limit ${WOKEN_MAX}`);
}

/** The approvals with approvers that a run and the runs below it have asked for. */
export async function recordedApprovals(db: Db, runId: string): Promise<readonly RecordHeader[]> {
  const rows = await db.query<Pick<RecordRow, "head">>(sql`
    with recursive below as (
      select ${runId}::uuid as id
      union all
      select child.id from below cross join lateral (select id from ${ALL_RUNS} as run where parent_id = below.id offset 0) as child
    )
    select head::json as head
      from below
     cross join lateral (select head from baton.function_record where run_id = below.id offset 0) as record
     where strpos(head, '"approvers":') > 0`);
  return rows.map(({ head }) => head);
}
