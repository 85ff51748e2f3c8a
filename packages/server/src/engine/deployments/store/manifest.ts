/** Statements that store manifests, link them to their workers, and read the state of those workers for elections. */
import assert from "node:assert/strict";

import { hashText } from "../../../base/hash-text.ts";
import { bigintArray, textArray } from "../../../db/array-parameter.ts";
import { sql, type Db, type Statement } from "../../../db/sql.ts";
import type { Manifest, Outline } from "../domain/manifest.ts";
import type { StoredManifest } from "../domain/standing.ts";
import { isWorkerPaused } from "../../pauses/store/pause.ts";
import { hasVersion } from "./choice.ts";
import { isOpen } from "../../workers/store/worker.ts";
import { GRACE_MS_DEFAULT } from "../../../base/limits.ts";

/**
 * A manifest is applied before its worker has a row, so until this time it counts as having a worker. The time is longer than a worker
 * waits for its welcome. It is bounded, because the server can die before it links the worker.
 */
const arrivalEnd = sql`baton.clock() + interval '15 seconds'`;
/** How many unused manifests a namespace keeps. They remember how old their code is: a deleted manifest counts as new if it returns. */
const KEPT_MAX = 500;

/**
 * The manifests of a namespace that have workers: `manifest_id`, and the `ManifestWorkerState` of its `workers`.
 */
export function liveManifests(namespaceId: Statement): Statement {
  return sql`(
    select manifest_id, bool_or(is_open) as is_open, (array['taking_jobs', 'disconnected', 'paused', 'draining'])[min(state)] as workers
      from (select manifest_id, ${isOpen} as is_open,
                   case when worker.is_draining then 4
                        when ${isWorkerPaused} then case when worker.detached_at is null then 3 else 4 end
                        when worker.detached_at is null then 1
                        else 2 end as state
              from baton.worker
              join baton.manifest_worker on worker_id = worker.id
             where worker.namespace_id = ${namespaceId} and gone_at is null
             union all
            select arriving.id, true, 1 from baton.manifest as arriving
             where arriving.namespace_id = ${namespaceId} and arriving_until > baton.clock()) as link
     group by manifest_id)`;
}

/**
 * The hashes that identify a manifest. `content` and `sender` are its unique key, and `code` groups the manifests of one code version.
 * `parts` is left out because it depends on the sender's permissions: the same code under another API key must not count as newer.
 */
function hashesOf({
  sender,
  parts: _parts,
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

/** Returns the ranks that {@link manifestArrive} would give a manifest, with an id above all others. Stores nothing. */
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

/** What a worker says beside its manifest. */
export interface Arriving {
  /** The worker is new, and does not just reconnect. */
  readonly isStart?: boolean | undefined;
  readonly restartGraceMs?: number | undefined;
}

/**
 * Stores a manifest, which counts as having a worker until {@link manifestLink}. Known code keeps the ranks of its first arrival, so a
 * restart does not make it newer.
 *
 * @returns its id
 */
export async function manifestArrive(
  db: Db,
  namespaceId: number,
  outline: Outline,
  definitions: readonly string[],
  { isStart = false, restartGraceMs }: Arriving,
): Promise<number> {
  const hashes = hashesOf(outline);
  const [row] = await db.query<{ readonly id: number }>(sql`
    with state as (insert into baton.manifest_state (namespace_id) values (${namespaceId}) on conflict do nothing)
    insert into baton.manifest (namespace_id, origin, code_hash, content_hash, sender_hash, outline, definitions, arriving_until,
                                started_at, restart_grace_ms, code_rank, content_rank)
    select ${namespaceId}, ${outline.origin}, ${hashes.code}, ${hashes.content}, ${hashes.sender}, ${JSON.stringify(outline)}::json,
           ${textArray(definitions)}::text[], ${arrivalEnd}, case when ${isStart} then baton.clock() end, ${restartGraceMs ?? null}::integer,
           min(coalesce(code_rank, id)), min(coalesce(content_rank, id)) filter (where content_hash = ${hashes.content})
      from baton.manifest
     where namespace_id = ${namespaceId} and code_hash = ${hashes.code}
        on conflict (namespace_id, content_hash, sender_hash) do update
       set arriving_until = excluded.arriving_until, seen_at = baton.clock(), idle_since = null,
           started_at = coalesce(excluded.started_at, manifest.started_at), restart_grace_ms = excluded.restart_grace_ms
    returning id`);
  return row?.id ?? assert.fail("an aggregate gives a row");
}

/**
 * Ends an arrival, and links the manifest to its workers. A restarted process can have the id of its predecessor and other code, so the
 * manifest of a hello replaces the worker's link to an earlier one. Otherwise the predecessor's code would seem to run on, and after a
 * rollback its declarations would stay in force.
 */
export async function manifestLink(
  db: Db,
  id: number,
  workerIds: readonly number[],
): Promise<void> {
  const workers = sql`${bigintArray(workerIds)}::bigint[]`;
  await db.query(sql`
    with arrived as (update baton.manifest set arriving_until = null where id = ${id}),
    replaced as (
      delete from baton.manifest_worker
       where worker_id = any(${workers}) and manifest_id <> ${id}
    )
    insert into baton.manifest_worker (worker_id, manifest_id)
    select unnest(${workers}), ${id}
        on conflict do nothing`);
}

/** A condition on a row of `baton.manifest`: it is in force for some target. */
const isInForce = sql`id in (select manifest_id from baton.manifest_target as target where target.namespace_id = manifest.namespace_id)`;
const isChosen = sql`exists (
  select from baton.manifest_choice as choice
   where choice.namespace_id = manifest.namespace_id and ${hasVersion(sql`choice.source`, sql`choice.version`)})`;

/**
 * Records which manifests have lost their last worker that takes jobs, and which have one again. Grace periods count from that record.
 *
 * The statement flips `idle_since` only where it is out of date: set although a worker takes jobs, or null although none does. If each
 * reconciliation set it anew, the grace period would never end, and older workers that have been running all along would not take over.
 * `started_at` is null if no worker is known to have started with the manifest, as for one that release 0.4 has stored. Unless it is in
 * force, such a manifest gets no `idle_since`, and so no grace period after its last worker has gone.
 */
export async function manifestNoteIdle(db: Db, namespaceId: number): Promise<void> {
  const isWorking = sql`id in (select manifest_id from ${liveManifests(sql`${namespaceId}`)} as live where workers = 'taking_jobs')`;
  await db.query(sql`
    update baton.manifest
       set idle_since = case when idle_since is null then baton.clock() end
     where namespace_id = ${namespaceId} and (idle_since is not null) = (${isWorking})
       and (started_at is not null or idle_since is not null or ${isInForce})`);
}

export interface ListedManifest extends StoredManifest {
  /** See {@link liveManifests}. Null without workers. */
  readonly isOpen: boolean | null;
}

/** Lists the manifests that have a worker, may be in their grace period, are in force or are chosen. */
export async function manifestList(
  db: Db,
  namespaceId: number,
): Promise<readonly ListedManifest[]> {
  const msSince = (time: Statement): Statement =>
    sql`date_part('epoch', baton.clock() - ${time}) * 1000`;
  const rows = await db.query<
    Omit<ListedManifest, keyof Outline> & { readonly outline: Outline }
  >(sql`
    select id, outline, coalesce(code_rank, id) as "codeRank", coalesce(content_rank, id) as "contentRank", created_at as "createdAt",
           live.is_open as "isOpen", coalesce(live.workers, 'none') as workers, restart_grace_ms as "restartGraceMs",
           coalesce(${msSince(sql`idle_since`)}, 0) as "idleMs", ${msSince(sql`started_at`)} as "startedAgoMs"
      from baton.manifest
      left join ${liveManifests(sql`${namespaceId}`)} as live on live.manifest_id = id
     where namespace_id = ${namespaceId}
       and (live.manifest_id is not null or ${isInForce} or ${isChosen}
            or ${msSince(sql`idle_since`)} < coalesce(restart_grace_ms, ${GRACE_MS_DEFAULT}::integer))
     order by id`);
  return rows.map(({ outline, ...row }) => ({ ...outline, ...row }));
}

/** Returns the definitions of a manifest as JSON texts, in the order of its declarations. */
export async function manifestDefinitions(db: Db, id: number): Promise<readonly string[]> {
  const rows = await db.query<{ readonly definition: string }>(sql`
    select definition
      from baton.manifest
     cross join unnest(definitions) with ordinality as own(definition, n)
     where id = ${id}
     order by n`);
  return rows.map(({ definition }) => definition);
}

/** Returns the ids of those manifests that have a connected worker on one of the queues. */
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

/**
 * Deletes the unused manifests beyond `KEPT_MAX` in each namespace, and the links of deleted workers. A manifest is unused if it has no
 * worker, and is neither in force nor chosen. This is retention, and has nothing to do with a worker's `prune` option.
 */
export async function manifestPrune(db: Db): Promise<void> {
  await db.query(sql`
    with unlinked as (delete from baton.manifest_worker where not exists (select from baton.worker where id = worker_id))
    delete from baton.manifest
     where (arriving_until > baton.clock()) is not true and seen_at < baton.clock() - interval '1 minute'
       and id in (select id
                    from (select id, row_number() over (partition by namespace_id order by seen_at desc) as place
                            from baton.manifest
                           where id not in (select manifest_id from baton.manifest_target) and not ${isChosen}
                             and id not in (select manifest_id from baton.manifest_worker join baton.worker on worker.id = worker_id where gone_at is null)) as unused
                   where place > ${KEPT_MAX})`);
}
