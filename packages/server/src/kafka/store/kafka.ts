/** What the Kafka consumers keep in PostgreSQL: the id of the installation, and the ids, consumer groups and offsets of topics. */
import type { Db } from "../../db/db.ts";
import { sql } from "../../db/sql.ts";

/**
 * Returns the id of this installation, and creates it at the first call. It is part of the name of a consumer group, so that two
 * installations on one Kafka cluster each get all messages.
 *
 * @returns undefined for an installation that has used the shared group `baton`, and keeps it with its offsets
 */
export async function installationId(db: Db): Promise<string | undefined> {
  const [row] = await db.query<{ id: string }>(sql`
    update baton.kafka_installation set id = coalesce(id, left(gen_random_uuid()::text, 8))
     where not has_shared_groups
    returning id`);
  return row?.id;
}

/**
 * Returns the id that a topic had when this installation first saw it, and records `id` if the topic is new.
 *
 * A topic that is deleted and created again keeps its name, gets a new id, and counts its offsets from 0. The idempotency keys of its
 * records must then differ from the earlier ones, or new jobs would be dropped as duplicates. So only the first topic of a name has keys
 * with the name, which is the form that stored keys have. Later ones have keys with their id.
 */
export async function topicFirstId(db: Db, name: string, id: string): Promise<string> {
  const [row] = await db.query<{ first_id: string }>(sql`
    insert into baton.kafka_topic (name, first_id) values (${name}, ${id})
    on conflict (name) do update set first_id = kafka_topic.first_id
    returning first_id`);
  return row?.first_id ?? id;
}

/**
 * Returns the consumer group that last took jobs from a topic. A new group starts at its offsets, so that no job runs twice.
 *
 * Just after a restore it returns undefined: the group's offsets are then ahead of the jobs in this database, and starting there would
 * skip the records whose jobs the restore has lost.
 */
export async function topicGroup(db: Db, name: string): Promise<string | undefined> {
  const [row] = await db.query<{ jobs_group: string | null }>(
    sql`
    select jobs_group from baton.kafka_topic
     where name = ${name} and not exists (select from baton.incident where kind = 'database_restored')`,
  );
  return row?.jobs_group ?? undefined;
}

/** Records the consumer group that takes jobs from a topic. */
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

/** Returns the recorded offsets of a topic, by partition. A topic that was deleted and created again has another id, and so has none. */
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
