/**
 * Statements about the server processes that hold counts of jobs in memory. A process has a row of `baton.count_writer` until it has written
 * its last counts, so the row of a stopped server shows that the statistics may be incomplete.
 */
import { sql, type Db, type Statement } from "../../../db/sql.ts";

/** Identifies one write of one process. */
export interface CountWrite {
  readonly writerId: string;
  readonly serverId: number;
  /** Grows with each write of the process, and stays the same when a write is repeated. */
  readonly number: number;
}

/** A fragment that records a write. It returns no row if the write was recorded before. */
export function countWriteInsert({ writerId, serverId, number }: CountWrite): Statement {
  return sql`
    insert into baton.count_writer as known (id, server_id, write_count)
    values (${writerId}::uuid, ${serverId}::bigint, ${number}::bigint)
    on conflict (id) do update
       set server_id = excluded.server_id, write_count = excluded.write_count
     where known.write_count < excluded.write_count
    returning id`;
}

/** Records that a process has written all its counts. */
export async function countWriterDelete(db: Db, writerId: string): Promise<void> {
  await db.query(sql`delete from baton.count_writer where id = ${writerId}::uuid`);
}

/**
 * When a server that has stopped without writing its counts was last alive, if that was after `after`. A server can end jobs for some
 * seconds after its last renewal, hence the margin.
 */
export async function countsLostAt(db: Db, after: Date | Statement): Promise<Date | undefined> {
  const [row] = await db.query<{ readonly at: Date | null }>(sql`
    select max(server.renewed_at) as at
      from baton.count_writer as writer
      join baton.server on server.id = writer.server_id
     where server.stopped_at is not null and server.renewed_at > ${after}::timestamptz - interval '1 minute'`);
  return row?.at ?? undefined;
}

/** Forgets the processes whose servers were pruned. Servers are kept as long as the statistics. */
export async function countWriterPrune(db: Db): Promise<void> {
  await db.query(sql`
    delete from baton.count_writer as writer where not exists (select from baton.server where server.id = writer.server_id)`);
}
