/**
 * Statements about `baton.run_entry`, which has one row for each entry of an interpreted run's journal, and about the jobs that the entries
 * name.
 */
import { integerArray, textArray, uuidArray } from "../../../db/array-parameter.ts";
import { ms } from "../../../db/clock.ts";
import type { Db } from "../../../db/db.ts";
import { sql, type Statement } from "../../../db/sql.ts";
import type { FinalState, JobError } from "../../../engine/jobs/domain/job.ts";
import type { JobProgress } from "../domain/interpreter.ts";
import { readHeader, SMALL_PAYLOAD_BYTES_MAX, type Entry, type Side } from "../domain/journal.ts";

interface EntryRow extends Readonly<Record<Side, string | null>> {
  readonly run_id: string;
  readonly number: number;
  readonly head: string;
}

function toEntry({ number, head, input, output }: EntryRow): Entry {
  return { head: readHeader(number, head), input, output };
}

/** The entries of runs with their small payloads, by run. */
export async function entryList(
  db: Db,
  runIds: readonly string[],
): Promise<ReadonlyMap<string, readonly Entry[]>> {
  const rows = await db.query<EntryRow>(
    sql`
    select run_id, number, head,
           case when octet_length(input) <= ${SMALL_PAYLOAD_BYTES_MAX}::integer then input end as input,
           case when octet_length(output) <= ${SMALL_PAYLOAD_BYTES_MAX}::integer then output end as output
      from unnest(${uuidArray(runIds)}::uuid[]) as run(id)
     cross join lateral (select * from baton.run_entry where run_id = run.id order by number) as entry`,
    "entry_list",
  );
  const byRun = Map.groupBy(rows, (row) => row.run_id);
  return new Map([...byRun].map(([id, own]) => [id, own.map(toEntry)]));
}

/**
 * The entries of a run, with the payloads of the latest ones up to `bytesMax`. The run's revision comes from the same snapshot, so that the
 * caller can check that the entries match the state that it has read.
 */
export async function entryListWhole(
  db: Db,
  runId: string,
  bytesMax: number,
): Promise<{ readonly entries: readonly Entry[]; readonly revision: number | undefined }> {
  const rows = await db.query<EntryRow & { readonly revision: number }>(
    sql`
    select run_id, number, head, case when fits then input end as input, case when fits then output end as output,
           (select revision from baton.run where id = ${runId}
            union all
            select revision from baton.run_finished where id = ${runId}
            limit 1) as revision
      from (select run_id, number, head, input, output,
                   sum(octet_length(input) + octet_length(output)) over (order by number desc) <= ${bytesMax}::bigint as fits
              from baton.run_entry
             where run_id = ${runId}) as entry
     order by number`,
    "entry_list_whole",
  );
  return { entries: rows.map(toEntry), revision: rows[0]?.revision };
}

/** The inputs or outputs of entries, by number. @returns undefined if they exceed `bytesMax` together; none is transferred then */
export async function entryPayloads(
  db: Db,
  runId: string,
  { numbers, side }: { readonly numbers: readonly number[]; readonly side: Side },
  bytesMax: number,
): Promise<ReadonlyMap<number, string> | undefined> {
  const column = side === "input" ? sql`input` : sql`output`;
  const rows = await db.query<{ readonly number: number; readonly text: string | null }>(sql`
    select number, case when sum(octet_length(${column})) over () <= ${bytesMax}::bigint then ${column} end as text
      from baton.run_entry
     where run_id = ${runId} and number = any(${integerArray(numbers)}::integer[])`);
  if (rows[0]?.text === null) return undefined;
  return new Map(rows.map(({ number, text }) => [number, text ?? ""]));
}

/** An entry has no namespace column. This condition on its run keeps callers from reaching the entries of another namespace. */
function ofNamespace(namespaceId: number, runId: string): Statement {
  return sql`(exists (select from baton.run where id = ${runId} and namespace_id = ${namespaceId})
              or exists (select from baton.run_finished where id = ${runId} and namespace_id = ${namespaceId}))`;
}

/** One entry, without its payloads. */
export async function entryFind(
  db: Db,
  namespaceId: number,
  runId: string,
  number: number,
): Promise<(Pick<Entry, "head"> & { readonly notes: readonly string[] }) | undefined> {
  const [row] = await db.query<{ readonly head: string; readonly notes: readonly string[] }>(
    sql`
    select head, notes from baton.run_entry
     where run_id = ${runId} and number = ${number} and ${ofNamespace(namespaceId, runId)}`,
    "entry_find",
  );
  return row && { head: readHeader(number, row.head), notes: row.notes };
}

export interface JournalChanges {
  readonly runId: string;
  readonly entries: readonly Entry[];
  readonly removed: readonly number[];
}

/**
 * Writes the changes of decisions about locked runs. A null payload is sent as an empty text, which no JSON is, and keeps the stored
 * payload. So a change of status need not read and rewrite a large input. Without the `case` in the update, such a change would erase
 * the task's input and output.
 */
export async function entryWrite(tx: Db, journals: readonly JournalChanges[]): Promise<void> {
  const put = journals.flatMap(({ runId, entries }) => entries.map((one) => ({ runId, ...one })));
  const gone = journals.flatMap(({ runId, removed }) =>
    removed.map((number) => ({ runId, number })),
  );
  const putting = sql`
    insert into baton.run_entry as entry (run_id, number, head, input, output)
    select run_id, number, head, coalesce(input, ''), coalesce(output, '')
      from unnest(
             ${uuidArray(put.map(({ runId }) => runId))}::uuid[],
             ${integerArray(put.map(({ head }) => head.number))}::integer[],
             ${textArray(put.map(({ head }) => JSON.stringify({ ...head, number: undefined })))}::text[],
             ${textArray(put.map(({ input }) => input ?? undefined))}::text[],
             ${textArray(put.map(({ output }) => output ?? undefined))}::text[]
           ) as new(run_id, number, head, input, output)
    on conflict (run_id, number) do update
       set head = excluded.head,
           input = case when excluded.input = '' then entry.input else excluded.input end,
           output = case when excluded.output = '' then entry.output else excluded.output end`;
  await Promise.all([
    put.length > 0 && tx.query(putting, "entry_put"),
    gone.length > 0 &&
      tx.query(sql`
        delete from baton.run_entry
         where run_id = any(${uuidArray(journals.map(({ runId }) => runId))}::uuid[])
           and (run_id, number) in (select * from unnest(
                 ${uuidArray(gone.map(({ runId }) => runId))}::uuid[],
                 ${integerArray(gone.map(({ number }) => number))}::integer[]))`),
  ]);
}

/** Appends to the notes of an entry, of which it keeps the first `countMax`. */
export async function entryNote(
  db: Db,
  namespaceId: number,
  { runId, number }: { readonly runId: string; readonly number: number },
  notes: readonly string[],
  countMax: number,
): Promise<void> {
  await db.query(sql`
    update baton.run_entry set notes = (notes || ${textArray(notes)}::text[])[1:${countMax}::integer]
     where run_id = ${runId} and number = ${number} and ${ofNamespace(namespaceId, runId)}`);
}

/**
 * The state and attempts of live and finished jobs, by id. Jobs that retention has deleted are missing.
 *
 * `baton.attempt` has the earlier attempts, and the job's own row has the current or last one (`is_own`). The test of `job.attempt = 1` is
 * an optimisation: a job whose own row has its first attempt has no earlier ones to look up. A snooze without an error is a job that was
 * given back before a worker saw it, and does not count as an attempt. Otherwise a task that no worker has polled would be shown as
 * started.
 */
export async function jobProgress(
  db: Db,
  ids: readonly string[],
): Promise<ReadonlyMap<string, JobProgress>> {
  const given = uuidArray(ids);
  const rows = await db.query<
    Pick<JobProgress, "state" | "leases"> & { readonly id: string } & Readonly<
        Record<"error" | "snoozed", JobError | null>
      >
  >(
    sql`
    select job.id, job.state, coalesce(earlier.leases, '[]') as leases, case when job.is_live then earlier.error end as error,
           earlier.snoozed
      from (select id, state, attempt, worker_id, leased_at, state = 'running' as is_own, true as is_live
              from baton.job where id = any(${given}::uuid[])
            union all
            select id, state, attempt, worker_id, leased_at, outcome is not null, false
              from baton.job_finished where id = any(${given}::uuid[])) as job
     cross join lateral (
             select json_agg(json_build_object('worker', (select name from baton.worker where id = lease.worker_id),
                                               'atMs', ${ms(sql`lease.leased_at`)}) order by attempt) as leases,
                    (array_agg(error order by attempt desc) filter (where error is not null))[1] as error,
                    (array_agg(case when outcome = 'snoozed' then error end order by attempt desc) filter (where outcome <> 'lost'))[1] as snoozed
               from (select attempt, worker_id, leased_at, error, outcome from baton.attempt
                      where job_id = job.id and not (job.attempt = 1 and job.is_own) and (outcome <> 'snoozed' or error is not null)
                     union all
                     select job.attempt, job.worker_id, job.leased_at, null, null where job.is_own) as lease
              where leased_at is not null) as earlier`,
    "job_progress",
  );
  return new Map(
    rows.map(({ id, error, snoozed, ...job }) => [
      id,
      { ...job, error: error ?? undefined, snoozed: snoozed ?? undefined },
    ]),
  );
}

export interface JobEndRow {
  readonly state: FinalState;
  readonly is_fatal: boolean;
  readonly result: string | null;
  readonly error: JobError | null;
}

export async function jobEndRead(db: Db, id: string): Promise<JobEndRow | undefined> {
  const [row] = await db.query<JobEndRow>(
    sql`select state, outcome is not distinct from 'failed' as is_fatal, result, error from baton.job_finished where id = ${id}`,
  );
  return row;
}

/** Whether a connected worker takes a task from a queue. */
export async function isTaskServed(
  db: Db,
  namespaceId: number,
  task: string,
  queue: string,
): Promise<boolean> {
  const rows = await db.query(sql`
    select from baton.worker
     where namespace_id = ${namespaceId} and gone_at is null and detached_at is null and ${task} = any(tasks) and ${queue} = any(queues)
     limit 1`);
  return rows.length > 0;
}
