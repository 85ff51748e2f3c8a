/** Statements of the Kafka consumers. */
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

/** The group that took jobs from a topic last. None just after a restore: its offsets are ahead of the jobs in this database. */
export async function topicGroup(db: Db, name: string): Promise<string | undefined> {
  const [row] = await db.query<{ jobs_group: string | null }>(
    sql`
    select jobs_group from baton.kafka_topic
     where name = ${name} and not exists (select from baton.incident where kind = 'database_restored')`,
  );
  return row?.jobs_group ?? undefined;
}

export async function topicGroupPut(db: Db, name: string, group: string): Promise<void> {
  await db.query(sql`update baton.kafka_topic set jobs_group = ${group} where name = ${name}`);
}

interface TopicKey {
  readonly name: string;
  readonly id: string;
}

/** Records the next offsets that the intake of jobs reads, by partition. */
export async function offsetPut(
  db: Db,
  { name, id }: TopicKey,
  offsets: ReadonlyMap<number, bigint>,
): Promise<void> {
  await db.query(sql`
    insert into baton.kafka_offset (topic, topic_id, partition, next_offset)
    select ${name}::text, ${id}::text, partition, next_offset
      from unnest(${[...offsets.keys()]}::integer[], ${[...offsets.values()].map(String)}::bigint[]) as given(partition, next_offset)
     order by partition
    on conflict (topic, topic_id, partition) do update set next_offset = excluded.next_offset`);
}

/** By partition. A topic that was created again has none. */
export async function offsetList(
  db: Db,
  { name, id }: TopicKey,
): Promise<ReadonlyMap<number, bigint>> {
  const rows = await db.query<{ partition: number; next_offset: string }>(sql`
    select partition, next_offset::text from baton.kafka_offset where topic = ${name} and topic_id = ${id}`);
  return new Map(rows.map((row) => [row.partition, BigInt(row.next_offset)]));
}

/** The tasks of ordered limits, in all namespaces. Null stands for any task. */
export async function orderedTasks(db: Db): Promise<ReadonlySet<unknown>> {
  const rows = await db.query<{ task: string | null }>(sql`
    select definition->>'task' as task from baton.job_limit where definition->>'ordered' = 'true'`);
  return new Set(rows.map(({ task }) => task));
}
