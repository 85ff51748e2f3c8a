/**
 * Some risks report a past event that nothing repairs, such as a failed run that will not be retried. They stay in the list until an
 * operator dismisses them. A dismissal hides only what had happened by then, so the same subject returns if it is troubled again.
 */
import { sql, type Db, type Statement } from "../../../db/sql.ts";
import type { RiskKind } from "../domain/risks.ts";

export interface Dismissal {
  readonly kind: RiskKind;
  /** Absent: all subjects of the kind. */
  readonly name: string | undefined;
  /** Absent: now. */
  readonly before: Date | undefined;
}

/** @param namespaceIds 0 stands for the installation */
export async function dismissalPut(
  db: Db,
  namespaceIds: readonly number[],
  { kind, name = "", before }: Dismissal,
): Promise<void> {
  await db.query(sql`
    insert into baton.risk_dismissal as known (namespace_id, kind, name, at)
    select namespace_id, ${kind}, ${name}, least(${before ?? null}::timestamptz, baton.clock())
      from unnest(${namespaceIds}::integer[]) as namespace_id
     order by namespace_id
    on conflict (kind, namespace_id, name) do update set at = greatest(known.at, excluded.at)`);
}

/** Dismisses the failed runs of a workflow, each under its id. */
export async function dismissalPutRuns(
  db: Db,
  namespaceId: number,
  { name, before }: Dismissal,
): Promise<void> {
  await db.query(sql`
    insert into baton.risk_dismissal as known (namespace_id, kind, name, at)
    select namespace_id, kind, subject, at
      from baton.incident
     where kind = 'runs_failed' and namespace_id = ${namespaceId} and at <= coalesce(${before ?? null}::timestamptz, 'infinity')
       and case when kind = 'runs_failed' then (select workflow from baton.run_finished where id = subject::uuid limit 1) = ${name} end
     order by subject
    on conflict (kind, namespace_id, name) do update set at = greatest(known.at, excluded.at)`);
}

/** The instant up to which a subject is dismissed, or null. */
export function dismissedAt(namespaceId: Statement, kind: Statement, name: Statement): Statement {
  return sql`(
    select max(dismissal.at) from baton.risk_dismissal as dismissal
     where dismissal.kind = ${kind} and dismissal.namespace_id = ${namespaceId} and dismissal.name in ('', ${name}))`;
}

/** The condition that no dismissal covers a subject. @param row has the columns `namespace_id` and `at` */
export function isUndismissed(row: Statement, kind: Statement, name: Statement): Statement {
  return sql`(${dismissedAt(sql`coalesce(${row}.namespace_id, 0)`, kind, name)} >= ${row}.at) is not true`;
}

/**
 * Deletes old dismissals that hide nothing. A dismissal can be old from the start, because it carries the time of what it hides. So it stays
 * while its incident does, or the subject would return to the list. Dead jobs outlast their dismissal by the retention, so their dismissals
 * stay, of which there is one for each task.
 */
export async function dismissalPrune(db: Db, daysKept: number): Promise<void> {
  await db.query(sql`
    delete from baton.risk_dismissal as dismissal
     where at < baton.clock() - ${daysKept + 1}::integer * interval '1 day' and kind not in ('jobs_dead', 'jobs_in_doubt')
       and not exists (select from baton.incident
                        where incident.kind = dismissal.kind and incident.namespace_id = dismissal.namespace_id
                          and dismissal.name in ('', incident.subject) and incident.at <= dismissal.at)`);
}
