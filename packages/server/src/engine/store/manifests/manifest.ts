/** Statements about manifests and their workers. */
import assert from "node:assert/strict";

import { hashText } from "../../../base/hash-text.ts";
import { bigintArray, textArray } from "../../../db/array-parameter.ts";
import { sql, type Db, type Statement } from "../../../db/sql.ts";
import type { Manifest, Outline } from "../../domain/manifests/manifest.ts";
import { isOpen } from "../hold.ts";

/** Longer than a worker waits for its welcome. */
const arrivalEnd = sql`baton.clock() + interval '15 seconds'`;
/** Of a namespace, without workers and not in force. One that is forgotten counts as new if it returns. */
const KEPT_MAX = 500;

/** The manifests of a namespace that have workers: `manifest_id`, and whether one of them `is_open`. */
export function liveManifests(namespaceId: Statement): Statement {
  return sql`(
    select manifest_id, bool_or(is_open) as is_open
      from (select manifest_id, ${isOpen} as is_open
              from baton.worker
              join baton.manifest_worker on worker_id = worker.id
             where worker.namespace_id = ${namespaceId} and gone_at is null
             union all
            select arriving.id, true from baton.manifest as arriving
             where arriving.namespace_id = ${namespaceId} and arriving_until > baton.clock()) as link
     group by manifest_id)`;
}

function hashesOf({
  sender,
  parts: _parts,
  // A worker must keep its manifest when it moves to a server of 0.4, which does not know this field.
  isAfter04: _isAfter04,
  ...content
}: Outline): Readonly<Record<"code" | "content" | "sender", string>> {
  const own = hashText(JSON.stringify(content));
  return {
    content: own,
    code:
      content.codeVersion === ""
        ? own
        : hashText(JSON.stringify([content.source, content.version, content.codeVersion])),
    sender: hashText(JSON.stringify(sender)),
  };
}

export async function manifestIsKnown(
  db: Db,
  namespaceId: number,
  outline: Outline,
): Promise<boolean> {
  const hashes = hashesOf(outline);
  const rows = await db.query(sql`
    select from baton.manifest where namespace_id = ${namespaceId} and content_hash = ${hashes.content} and sender_hash = ${hashes.sender}`);
  return rows.length > 0;
}

/** Those that {@link manifestArrive} would give it, with an id above all others. */
export async function manifestRanks(
  db: Db,
  namespaceId: number,
  outline: Outline,
): Promise<Pick<Manifest, "id" | "codeRank" | "contentRank">> {
  const hashes = hashesOf(outline);
  const id = Number.MAX_SAFE_INTEGER;
  const [row] = await db.query<Readonly<Record<"code" | "content", number | null>>>(sql`
    select min(coalesce(code_rank, id)) as code, min(coalesce(content_rank, id)) filter (where content_hash = ${hashes.content}) as content
      from baton.manifest
     where namespace_id = ${namespaceId} and code_hash = ${hashes.code}`);
  return { id, codeRank: row?.code ?? id, contentRank: row?.content ?? id };
}

/** Stores a manifest, which counts as having a worker until {@link manifestLink}. @returns its id */
export async function manifestArrive(
  db: Db,
  namespaceId: number,
  outline: Outline,
  definitions: readonly string[],
): Promise<number> {
  const hashes = hashesOf(outline);
  const [row] = await db.query<{ readonly id: number }>(sql`
    with state as (insert into baton.manifest_state (namespace_id) values (${namespaceId}) on conflict do nothing)
    insert into baton.manifest (namespace_id, origin, code_hash, content_hash, sender_hash, outline, definitions, arriving_until, code_rank, content_rank)
    select ${namespaceId}, ${outline.origin}, ${hashes.code}, ${hashes.content}, ${hashes.sender}, ${JSON.stringify(outline)}::json,
           ${textArray(definitions)}::text[], ${arrivalEnd},
           min(coalesce(code_rank, id)), min(coalesce(content_rank, id)) filter (where content_hash = ${hashes.content})
      from baton.manifest
     where namespace_id = ${namespaceId} and code_hash = ${hashes.code}
        on conflict (namespace_id, content_hash, sender_hash) do update
       set arriving_until = excluded.arriving_until, seen_at = baton.clock()
    returning id`);
  return row?.id ?? assert.fail("an aggregate gives a row");
}

/** Ends an arrival. A restarted process can have the id of its predecessor, so a hello replaces the worker's other one. */
export async function manifestLink(
  db: Db,
  id: number,
  workerIds: readonly number[],
): Promise<void> {
  const workers = sql`${bigintArray(workerIds)}::bigint[]`;
  await db.query(sql`
    with arrived as (update baton.manifest set arriving_until = null where id = ${id} returning origin),
    replaced as (
      delete from baton.manifest_worker
       using baton.manifest, arrived
       where worker_id = any(${workers}) and manifest.id = manifest_id and manifest_id <> ${id}
         and 'call' not in (manifest.origin, arrived.origin)
    )
    insert into baton.manifest_worker (worker_id, manifest_id)
    select unnest(${workers}), ${id}
        on conflict do nothing`);
}

/** Those that have a worker or are in force. */
export async function manifestList(db: Db, namespaceId: number): Promise<readonly Manifest[]> {
  const rows = await db.query<Omit<Manifest, keyof Outline> & { readonly outline: Outline }>(sql`
    select id, outline, coalesce(code_rank, id) as "codeRank", coalesce(content_rank, id) as "contentRank", created_at as "createdAt",
           case live.is_open when true then 'open' when false then 'leaving' else 'gone' end as presence
      from baton.manifest
      left join ${liveManifests(sql`${namespaceId}`)} as live on live.manifest_id = id
     where namespace_id = ${namespaceId}
       and (live.manifest_id is not null or id in (select manifest_id from baton.manifest_target where namespace_id = ${namespaceId}))
     order by id`);
  return rows.map(({ outline, ...row }) => ({ ...outline, ...row }));
}

/** JSON, in the order of its declarations. */
export async function manifestDefinitions(db: Db, id: number): Promise<readonly string[]> {
  const rows = await db.query<{ readonly definition: string }>(sql`
    select definition
      from baton.manifest
     cross join unnest(definitions) with ordinality as own(definition, n)
     where id = ${id}
     order by n`);
  return rows.map(({ definition }) => definition);
}

/** The connected workers of released SDKs that have these tasks. @param version absent: any */
export async function releasedWorkers(
  db: Db,
  namespaceId: number,
  tasks: readonly string[],
  version: string | undefined,
): Promise<readonly number[]> {
  const rows = await db.query<{ readonly id: number }>(sql`
    select worker.id
      from baton.worker
      join baton.manifest_worker on worker_id = worker.id
      join baton.manifest on manifest.id = manifest_id
     where worker.namespace_id = ${namespaceId} and gone_at is null and origin = 'hello' and tasks @> ${textArray(tasks)}::text[]
       and (coalesce(labels ->> 'version', '') <> ${version ?? null}::text) is not true
     order by worker.id`);
  return rows.map(({ id }) => id);
}

/** Those of these manifests that have a connected worker on one of the queues. */
export async function manifestsOnQueues(
  db: Db,
  ids: readonly number[],
  queues: readonly string[],
): Promise<readonly number[]> {
  const rows = await db.query<{ readonly id: number }>(sql`
    select distinct manifest_id as id
      from baton.manifest_worker
      join baton.worker on worker.id = worker_id
     where manifest_id = any(${bigintArray(ids)}::bigint[]) and ${isOpen} and queues && ${textArray(queues)}::text[]`);
  return rows.map(({ id }) => id);
}

export async function manifestPrune(db: Db): Promise<void> {
  await db.query(sql`
    with unlinked as (delete from baton.manifest_worker where not exists (select from baton.worker where id = worker_id))
    delete from baton.manifest
     where (arriving_until > baton.clock()) is not true and seen_at < baton.clock() - interval '1 minute'
       and id in (select id
                    from (select id, row_number() over (partition by namespace_id order by seen_at desc) as place
                            from baton.manifest
                           where id not in (select manifest_id from baton.manifest_target)
                             and id not in (select manifest_id from baton.manifest_worker join baton.worker on worker.id = worker_id where gone_at is null)) as unused
                   where place > ${KEPT_MAX})`);
}
