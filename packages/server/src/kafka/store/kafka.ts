/** Statements of the Kafka consumers and the export. */
import type { Db } from "../../db/db.ts";
import { sql } from "../../db/sql.ts";

/** The id of this installation, made at the first call. @returns undefined for an installation that uses the shared consumer groups */
export async function installationId(db: Db): Promise<string | undefined> {
  const [row] = await db.query<{ id: string }>(sql`
    update baton.kafka_installation set id = coalesce(id, left(gen_random_uuid()::text, 8))
     where not has_shared_groups
    returning id`);
  return row?.id;
}

/** Notes the id of a topic, unless one is known. @returns the first one */
export async function topicFirstId(db: Db, name: string, id: string): Promise<string> {
  const [row] = await db.query<{ first_id: string }>(sql`
    insert into baton.kafka_topic (name, first_id) values (${name}, ${id})
    on conflict (name) do update set first_id = kafka_topic.first_id
    returning first_id`);
  return row?.first_id ?? id;
}

export interface ExportPage {
  /** The last position of the page. Null: no event waits. */
  readonly end_sequence: number | null;
  /** Of its oldest event. */
  readonly age_ms: number | null;
  /** Events up to here were deleted. */
  readonly floor: number;
}

/** Ends a page after `rowsMax` rows, or with the row that reaches `jobsMax` jobs. @returns one row */
export function exportPage(
  db: Db,
  range: { readonly afterSequence: number; readonly upToSequence: number },
  { rowsMax, jobsMax }: { readonly rowsMax: number; readonly jobsMax: number },
): Promise<readonly ExportPage[]> {
  return db.query<ExportPage>(
    sql`
    select max(sequence) as end_sequence, date_part('epoch', baton.clock() - min(at)) * 1000 as age_ms,
           (select sequence from baton.event_floor) as floor
      from (select sequence, at, sum(count) over (order by sequence rows unbounded preceding) - count as before
              from (select sequence, at, coalesce(cardinality(job_ids), 1) as count
                      from baton.event
                     where sequence > ${range.afterSequence}::bigint and sequence <= ${range.upToSequence}::bigint
                     order by sequence
                     limit ${rowsMax}) as first) as counted
     where before < ${jobsMax}::integer`,
    "export_page",
  );
}

/** Lets another server take a reader's place at once. */
export async function readerRelease(db: Db, name: string, holder: string): Promise<void> {
  await db.query(
    sql`update baton.event_reader set holder = null where name = ${name} and holder = ${holder}`,
  );
}
