/**
 * Statements about what is in force (`baton.manifest_target`), and about the reconciliation of a namespace (`baton.manifest_state`).
 *
 * One server at a time has the claim to reconcile a namespace. When it has finished, it stores a stamp of what it has seen: the revision
 * and the states of the workers. The next reconciliation is due when the present stamp differs from the stored one.
 */
import { textArray } from "../../../db/array-parameter.ts";
import { queryViews, sql, type Db, type Statement } from "../../../db/sql.ts";
import type { InForce, Section } from "../domain/manifest.ts";
import type { Note } from "../domain/notes.ts";
import { FOUND_MAX, type RiskQuery } from "../../risks/domain/risk-list.ts";
import { isAsked, namespaceName } from "../../risks/store/risk.ts";
import { liveManifests, type ListedManifest } from "./manifest.ts";

/**
 * An expression on the relation `state`: the stamp that {@link stampOf} would give at present. Both must build the same text, or
 * the namespace would be reconciled at every poll.
 */
const presentStamp = sql`revision || array_to_string(array(
    select ' ' || manifest_id || is_open || workers from ${liveManifests(sql`state.namespace_id`)} as live order by manifest_id), '')`;
/**
 * A condition on the relation `state`: a reconciliation is under way, the last one did not finish, a grace period has ended, or the stamp
 * has changed.
 */
export const isStateDue: Statement = sql`(
  server_id is not null or (due_at <= baton.clock()) is true or stamp is distinct from (${presentStamp}))`;

export interface ReconcileClaim {
  readonly namespace: string;
  readonly revision: number;
}

/** Changes with everything about workers that can change an election. */
export function stampOf(claim: ReconcileClaim, manifests: readonly ListedManifest[]): string {
  const live = manifests.filter(({ isOpen }) => isOpen !== null);
  return (
    claim.revision + live.map(({ id, isOpen, workers }) => ` ${id}${isOpen}${workers}`).join("")
  );
}

export async function stateListDue(db: Db): Promise<readonly number[]> {
  const rows = await db.query<{ readonly id: number }>(
    sql`select namespace_id as id from baton.manifest_state as state where ${isStateDue} order by namespace_id`,
    "manifest_state_due",
  );
  return rows.map(({ id }) => id);
}

export async function stateRead(
  db: Db,
  namespaceId: number,
): Promise<{ readonly isDue: boolean; readonly notes: readonly Note[] }> {
  const [row] = await db.query<{ isDue: boolean; notes: Note[] }>(
    sql`select ${isStateDue} as "isDue", notes from baton.manifest_state as state where namespace_id = ${namespaceId}`,
  );
  return row ?? { isDue: false, notes: [] };
}

/**
 * Claims the reconciliation of a namespace, also from a server that has stopped or was declared dead. It clears the stamp, so the namespace
 * stays due if this server dies. The claim is a column and not a transaction's lock, because the writes use connections of their own.
 *
 * @returns undefined while another running server has the claim
 */
export async function stateClaim(
  db: Db,
  namespaceId: number,
  serverId: number,
): Promise<ReconcileClaim | undefined> {
  const [claim] = await db.query<ReconcileClaim>(sql`
    update baton.manifest_state as state
       set server_id = ${serverId}, stamp = null
     where namespace_id = ${namespaceId}
       and (server_id is null or server_id = ${serverId}
            or not exists (select from baton.server where id = server_id and stopped_at is null offset 0))
    returning revision, (select name from baton.namespace where id = namespace_id) as namespace`);
  return claim;
}

/**
 * Ends a claim, and stores the stamp and notes.
 *
 * If this server was declared dead meanwhile, another server may have taken the claim, and this server's late writes may have overwritten
 * that server's work. So if the claim is no longer this server's, all signatures are cleared, and everything is written again.
 *
 * @param done `stamp` is absent if the next pass must try again
 */
export async function stateRelease(
  db: Db,
  namespaceId: number,
  serverId: number,
  done: {
    readonly revision: number;
    readonly stamp?: string | undefined;
    /** When the next election is due although no worker has come or left. */
    readonly dueInMs?: number | undefined;
    readonly notes?: readonly Note[];
  },
): Promise<void> {
  await db.query(sql`
    with ended as (
      update baton.manifest_state
         set server_id = null, reconciled_revision = ${done.revision},
             stamp = ${done.stamp ?? null},
             due_at = baton.clock() + ${done.dueInMs ?? null}::float8 * interval '1 ms',
             notes = coalesce(${done.notes ? JSON.stringify(done.notes) : null}::json, notes)
       where namespace_id = ${namespaceId} and server_id = ${serverId}
      returning 1
    ), voided as (
      update baton.manifest_target set signature = null where namespace_id = ${namespaceId} and not exists (select from ended)
    )
    update baton.manifest_state set revision = revision + 1 where namespace_id = ${namespaceId} and not exists (select from ended)`);
}

export function inForceList(db: Db, namespaceId: number): Promise<readonly InForce[]> {
  return queryViews(
    db,
    sql`
    select part, target, manifest_id as "manifestId", signature, hashes, problems
      from baton.manifest_target
     where namespace_id = ${namespaceId}
     order by part, target`,
  );
}

export async function inForcePut(
  db: Db,
  namespaceId: number,
  rows: readonly InForce[],
): Promise<void> {
  await db.query(sql`
    insert into baton.manifest_target (namespace_id, part, target, manifest_id, signature, hashes, problems)
    select ${namespaceId}, part, target, "manifestId", signature, hashes, problems
      from json_to_recordset(${JSON.stringify(rows)}::json)
           as given(part text, target text, "manifestId" bigint, signature text, hashes jsonb, problems json)
        on conflict (namespace_id, part, target) do update
       set manifest_id = excluded.manifest_id, signature = excluded.signature, hashes = excluded.hashes, problems = excluded.problems`);
}

/** Clears the signatures of these targets, so that their next election writes them. */
export async function inForceVoid(
  db: Db,
  namespaceId: number,
  section: Section,
  targets: readonly string[],
): Promise<void> {
  if (targets.length === 0) return;
  await db.query(sql`
    update baton.manifest_target set signature = null
     where namespace_id = ${namespaceId} and part = ${section} and target = any(${textArray(targets)}::text[])`);
}

/** The notes that report a risk. */
export function stateRisks(
  db: Db,
  query: RiskQuery,
): Promise<readonly { readonly namespace: string; readonly note: Note }[]> {
  return db.query(sql`
    select ${namespaceName}, note
      from baton.manifest_state cross join json_array_elements(notes) as note
     where note ->> 'risk' is not null and ${isAsked(query)}
     limit ${FOUND_MAX}`);
}
