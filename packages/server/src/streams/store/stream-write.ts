/** Statements that append to streams. Writers are locked before heads, and heads in the order of their keys. */
import { bigintArray, integerArray, textArray, uuidArray } from "../../db/array-parameter.ts";
import type { Db } from "../../db/db.ts";
import { sql } from "../../db/sql.ts";
import type { RunState } from "../../workflows/runs/domain/run-state.ts";
import type { SourceJob } from "../domain/source.ts";
import { STREAM_BYTES_MAX, STREAMS_MAX, type Append } from "../domain/stream.ts";

export interface AppendedRow {
  /** Of the append in the list, from 0. */
  readonly index: number;
  readonly owner_id: string;
  readonly source: string;
  /** Of its last chunk; null without chunks. */
  readonly position: number | null;
}

/**
 * Stores the appends of different writers. It leaves out each that is not the next one of a running writer to a stream that it has
 * opened, and each whose job, run or writer is locked. Its locks keep an owner from ending before the commit.
 */
export function streamAppend(db: Db, appends: readonly Append[]): Promise<readonly AppendedRow[]> {
  return db.query(
    sql`
    with free as materialized (
      select told.*, writer.owner_id, writer.source, writer.generation
        from unnest(${uuidArray(appends.map(({ jobId }) => jobId))}::uuid[],
                    ${integerArray(appends.map(({ attempt }) => attempt))}::integer[],
                    ${bigintArray(appends.map(({ writer }) => writer))}::bigint[],
                    ${integerArray(appends.map(({ sequence }) => sequence))}::integer[],
                    ${textArray(appends.map(({ stream }) => stream))}::text[],
                    ${integerArray(appends.map(({ chunks }) => chunks.length))}::integer[],
                    ${textArray(appends.map(({ chunks }) => chunks.join("\n")))}::text[],
                    ${textArray(appends.map(({ progress }) => progress))}::text[])
             with ordinality as told(job_id, attempt, number, sequence, name, count, chunks, progress, place)
       cross join lateral (
               select run_id from baton.job
                where id = told.job_id and attempt = told.attempt and worker_id is not null
                  for key share skip locked) as job
       cross join lateral (
               select owner_id, source, generation from baton.stream_writer
                where job_id = told.job_id and attempt = told.attempt and number = told.number
                  and sequence = told.sequence - 1 and (told.count = 0 or first_positions ? told.name)
                  for no key update skip locked) as writer
       where (job.run_id is null or (select true from baton.run where id = job.run_id for key share skip locked))
         and (told.count = 0
              or (select bytes from baton.stream where owner_id = writer.owner_id and name = told.name) < ${STREAM_BYTES_MAX}::bigint)
    ), advanced as (
      -- Both upserts always update. Unlike a join, they take one index lookup per row, whatever the statistics say.
      insert into baton.stream_writer as writer (owner_id, generation, source, job_id, attempt, number, sequence, progress)
      select owner_id, generation, source, job_id, attempt, number, sequence, progress from free
          on conflict (owner_id, generation, source)
          do update set sequence = excluded.sequence, progress = coalesce(excluded.progress, writer.progress)
    ), heads as (
      insert into baton.stream as head (owner_id, name, position, bytes)
      select owner_id, name, sum(count), sum(octet_length(chunks) - count + 1) from free
       where count > 0
       group by owner_id, name
       order by owner_id, name collate "C"
          on conflict (owner_id, name) do update set position = head.position + excluded.position, bytes = head.bytes + excluded.bytes
      returning owner_id, name, position
    ), placed as (
      select place, owner_id, name, source, chunks, count,
             heads.position + count - sum(count) over (partition by owner_id, name order by place desc) as position
        -- Unlike a left join, a full one is never a nested loop.
        from free full join heads using (owner_id, name)
    ), stored as (
      insert into baton.stream_entry (owner_id, name, position, source, chunks)
      select owner_id, name, position, source, chunks from placed where count > 0
    )
    select place::integer - 1 as index, owner_id, source, position::float8 from placed order by place`,
    "stream_append",
  );
}

export interface WritingJobRow extends SourceJob {
  readonly run_id: string | null;
  /** False: another transaction holds it. */
  readonly is_locked: boolean;
}

/** Locks the job of an append if it is free. @returns undefined when the fence does not hold */
export async function writingJobLock(tx: Db, append: Append): Promise<WritingJobRow | undefined> {
  const isFenced = sql`id = ${append.jobId} and attempt = ${append.attempt} and worker_id is not null`;
  const [row] = await tx.query<WritingJobRow>(
    sql`
    select id, run_id, coalesce(step, 0) as step, branch, coalesce(options ->> 'effectKey', id::text) as effect_key,
           cancel_requested_at is not null as is_cancelled,
           exists (select from baton.job where ${isFenced} for no key update skip locked) as is_locked
      from baton.job
     where ${isFenced}`,
    "stream_job_lock",
  );
  return row;
}

export interface WritingRunRow {
  readonly program_id: number;
  readonly generation: number;
  readonly state: Partial<RunState>;
  readonly restart_count: number;
}

/** The run of a job, if it is live. */
export async function writingRun(tx: Db, jobId: string): Promise<WritingRunRow | undefined> {
  const [row] = await tx.query<WritingRunRow>(
    sql`
    select program_id, generation, state,
           (select count(*)::integer from baton.run_command where run_id = run.id and kind = 'restarted') as restart_count
      from baton.run
     where id = (select run_id from baton.job where id = ${jobId})`,
    "stream_run",
  );
  return row;
}

/** The sequence of the latest append of a writer, which is locked. Undefined: it is new, or was replaced. */
export async function writerLock(tx: Db, append: Append): Promise<number | undefined> {
  const [row] = await tx.query<{ readonly sequence: number }>(
    sql`
    select sequence from baton.stream_writer
     where job_id = ${append.jobId} and attempt = ${append.attempt} and number = ${append.writer}
       for no key update`,
    "stream_writer_lock",
  );
  return row?.sequence;
}

export interface WriterPlace {
  readonly ownerId: string;
  readonly source: string;
  readonly generation: number;
  readonly continuation: number;
}

/** Deletes the earlier writer of a source, and all that a restart has discarded, and appends their resets. @returns the streams */
export function writerVoid(
  tx: Db,
  { jobId, attempt, writer }: Append,
  { ownerId, source, generation, continuation }: WriterPlace,
): Promise<readonly { readonly name: string }[]> {
  return tx.query(
    sql`
    with replaced as (
      delete from baton.stream_writer
       where owner_id = ${ownerId} and generation = ${generation} and source = ${source}
         and not (job_id = ${jobId} and attempt = ${attempt} and number >= ${writer})
      returning source, first_positions
    ), discarded as (
      delete from baton.stream_writer
       where owner_id = ${ownerId} and continuation = ${continuation} and generation < ${generation} and generation >= ${continuation}
      returning source, first_positions
    ), resets as (
      select source, key as name, value::bigint as reset_from
        from (table replaced union all table discarded) as gone cross join jsonb_each_text(first_positions)
    ), heads as (
      insert into baton.stream as head (owner_id, name, position)
      select ${ownerId}::uuid, name, count(*) from resets group by name order by name collate "C"
          on conflict (owner_id, name) do update set position = head.position + excluded.position
      returning owner_id, name, position
    ), stored as (
      insert into baton.stream_entry (owner_id, name, position, source, reset_from)
      select owner_id, name, position + 1 - row_number() over (partition by name order by reset_from desc), source, reset_from
        from resets join heads using (name)
    )
    select name from heads`,
    "stream_writer_void",
  );
}

/** Also marks its locked job, whose later attempts must void these chunks. @returns false when a later writer has the source */
export async function writerInsert(
  tx: Db,
  { jobId, attempt, writer }: Append,
  { ownerId, source, generation, continuation }: WriterPlace,
): Promise<boolean> {
  const rows = await tx.query(
    sql`
    with marked as (
      update baton.job set options = coalesce(options, '{}') || '{"hasStreams": true}'
       where id = ${jobId} and options -> 'hasStreams' is null
    )
    insert into baton.stream_writer (owner_id, generation, continuation, source, job_id, attempt, number)
    values (${ownerId}, ${generation}, ${continuation}, ${source}, ${jobId}, ${attempt}, ${writer})
        on conflict do nothing
    returning number`,
    "stream_writer_insert",
  );
  return rows.length > 0;
}

/** Creates a stream if needed, and notes where a writer begins in it. @returns its bytes; undefined when its owner has too many */
export async function streamOpen(
  tx: Db,
  ownerId: string,
  { jobId, attempt, writer, stream }: Append,
): Promise<number | undefined> {
  const [row] = await tx.query<{ readonly bytes: number }>(
    sql`
    with opened as (
      insert into baton.stream as head (owner_id, name)
      select ${ownerId}::uuid, ${stream}::text
       where exists (select from baton.stream where owner_id = ${ownerId} and name = ${stream})
          or (select count(*) from baton.stream where owner_id = ${ownerId}) < ${STREAMS_MAX}::integer
          on conflict (owner_id, name) do update set position = head.position
      returning name, position, bytes
    ), noted as (
      update baton.stream_writer set first_positions = jsonb_build_object(name, position + 1) || first_positions
        from opened
       where job_id = ${jobId} and attempt = ${attempt} and number = ${writer}
    )
    select bytes::float8 from opened`,
    "stream_open",
  );
  return row?.bytes;
}
