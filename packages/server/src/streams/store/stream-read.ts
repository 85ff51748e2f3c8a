/** Statements that read streams, and delete those whose owners are gone. */
import { bigintArray, textArray, uuidArray } from "../../db/array-parameter.ts";
import type { Db } from "../../db/db.ts";
import { sql, type Statement } from "../../db/sql.ts";
import { idOf, type StreamEntry, type StreamInfoView, type StreamOwner } from "../domain/stream.ts";

/** A page ends with the entry that passes this size. */
export const PAGE_BYTES = 64 * 1024;
export const PAGE_ENTRIES_MAX = 200;

/** `running`, the final state of a run or job, or null if it is gone. */
function stateOf(id: Statement): Statement {
  return sql`coalesce((select 'running'::text from baton.run where id = ${id}),
                      (select 'running'::text from baton.job where id = ${id}),
                      (select outcome::text from baton.run_finished where id = ${id} limit 1),
                      (select state::text from baton.job_finished where id = ${id} limit 1))`;
}

export interface OwnerRow {
  /** Of a job. */
  readonly run_id: string | null;
  /** Of the stream; 0 if it does not exist. */
  readonly position: number;
}

/** @returns undefined when the namespace has no such owner */
export async function streamOwner(
  db: Db,
  namespaceId: number,
  owner: StreamOwner,
  name: string,
): Promise<OwnerRow | undefined> {
  const id = idOf(owner);
  const found =
    "runId" in owner
      ? sql`select namespace_id, null as run_id from baton.run where id = ${id}
            union all
            select namespace_id, null from baton.run_finished where id = ${id}`
      : sql`select namespace_id, run_id
              from (select lane_id, run_id from baton.job where id = ${id}
                    union all
                    select lane_id, run_id from baton.job_finished where id = ${id}) as job
              join baton.lane on lane.id = job.lane_id`;
  const [row] = await db.query<OwnerRow>(
    sql`
    select run_id, coalesce((select position::float8 from baton.stream where owner_id = ${id} and name = ${name}), 0) as position
      from (${found}) as owner
     where namespace_id = ${namespaceId}`,
    "runId" in owner ? "stream_owner_run" : "stream_owner_job",
  );
  return row;
}

export function streamList(
  db: Db,
  ownerId: string,
  name?: string,
): Promise<readonly StreamInfoView[]> {
  const isNamed = name === undefined ? sql`true` : sql`name = ${name}`;
  return db.query(sql`
    select name, position::float8, bytes::float8 from baton.stream where owner_id = ${ownerId} and ${isNamed} order by name`);
}

export interface StreamCursor {
  readonly ownerId: string;
  readonly name: string;
  readonly after: number;
}

export interface StoredPage {
  readonly entries: StreamEntry[];
  /** Only without entries, and of the same snapshot: see {@link stateOf}. */
  state?: string | null;
}

interface EntryRow {
  readonly index: number;
  readonly position: number | null;
  readonly source: string;
  readonly chunks: string | null;
  readonly reset_from: number | null;
  readonly state: string | null;
}

/** The next page of each cursor. Its first entry may begin before the cursor. */
export async function streamPages(
  db: Db,
  cursors: readonly StreamCursor[],
): Promise<readonly StoredPage[]> {
  const rows = await db.query<EntryRow>(
    sql`
    select told.place::integer - 1 as index, entry.position::float8, source, chunks, reset_from::float8,
           case when entry.position is null then ${stateOf(sql`told.owner_id`)} end as state
      from unnest(${uuidArray(cursors.map(({ ownerId }) => ownerId))}::uuid[],
                  ${textArray(cursors.map(({ name }) => name))}::text[],
                  ${bigintArray(cursors.map(({ after }) => after))}::bigint[]) with ordinality as told(owner_id, name, after, place)
      left join lateral (
             select position, source, chunks, reset_from,
                    sum(octet_length(chunks)) over (order by position rows between unbounded preceding and 1 preceding) as bytes_before
               from baton.stream_entry
              where owner_id = told.owner_id and name = told.name and position > told.after
              order by position
              limit ${PAGE_ENTRIES_MAX}::integer) as entry on coalesce(bytes_before, 0) < ${PAGE_BYTES}::integer
     order by told.place, entry.position`,
    "stream_pages",
  );
  const pages = cursors.map((): StoredPage => ({ entries: [] }));
  for (const { index, position: last, source, state, chunks: text, reset_from: from } of rows) {
    if (last === null) pages[index] = { entries: [], state };
    else {
      const chunks = text?.split("\n") ?? [];
      const position = last - Math.max(0, chunks.length - 1);
      pages[index]?.entries.push({ position, source, chunks, resetFrom: from ?? undefined });
    }
  }
  return pages;
}

/** The next `limit` owners that have writers. Every stream's owner has one. */
export function streamOwners(
  db: Db,
  afterId: string,
  limit: number,
): Promise<readonly { readonly id: string; readonly is_gone: boolean }[]> {
  return db.query(sql`
    select owner_id as id, ${stateOf(sql`owner_id`)} is null as is_gone
      from (select distinct owner_id from baton.stream_writer where owner_id > ${afterId} order by owner_id limit ${limit}) as owner
     order by owner_id`);
}

const TABLES = {
  stream_entry: sql`baton.stream_entry`,
  stream: sql`baton.stream`,
  stream_writer: sql`baton.stream_writer`,
};

/** @returns how many rows of at most `limit` */
export async function streamPrune(
  db: Db,
  table: keyof typeof TABLES,
  ownerIds: readonly string[],
  limit: number,
): Promise<number> {
  const rows = await db.query(sql`
    delete from ${TABLES[table]}
     where ctid = any(array(select ctid from ${TABLES[table]} where owner_id = any(${ownerIds}::uuid[]) limit ${limit}))
    returning 1`);
  return rows.length;
}
