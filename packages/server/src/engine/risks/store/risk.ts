/**
 * Statements about incidents, and the conditions that the statements of all sources share.
 *
 * Most risks are read from the tables that show the trouble. Trouble that leaves no such trace, such as a lost server, is recorded as an
 * incident: a row of `baton.incident` with a kind and a subject. It is listed for a day, or until it is dismissed if its kind is kept.
 * Namespace 0 stands for the installation.
 */
import { cutText, storableText } from "../../../base/cut-text.ts";
import type { Db } from "../../../db/db.ts";
import { sql, type Statement } from "../../../db/sql.ts";
import { FOUND_MAX, type RiskQuery } from "../domain/risk-list.ts";
import { KEPT_KINDS, STALLED_MS_MIN, type RiskKind } from "../domain/risks.ts";
import { isUndismissed } from "./dismissal.ts";

export const SUBJECT_CHARACTERS_MAX = 500;

export const dayAgo = sql`(select baton.clock() - interval '1 day')`;
/** Work that should have moved before this instant is stalled. */
export const stalledBefore = sql`(select baton.clock() - ${STALLED_MS_MIN}::integer * interval '1 ms')`;
const isKept = sql`kind = any(${KEPT_KINDS}::text[])`;
/**
 * The condition that an incident is a template mismatch whose job still has that error. Such an incident lasts as long as its job waits,
 * also beyond a day. The `case` keeps the subjects of other kinds from being cast to a UUID.
 */
const isMismatched = sql`case when kind = 'template_mismatch' then (select strpos(error::text, kind) > 0 from baton.job where id = subject::uuid) end`;

export interface Incident {
  readonly kind: RiskKind;
  /** Absent: it belongs to no namespace. */
  readonly namespaceId?: number;
  /** Names or ids. No payloads. */
  readonly subjects: readonly string[];
}

/** Records incidents. Recording one again starts its day anew, and ends its dismissal. */
export async function incidentNote(
  db: Db,
  { kind, namespaceId = 0, subjects }: Incident,
): Promise<void> {
  if (subjects.length === 0) return;
  await db.query(
    incidentInsert(
      kind,
      sql`select ${namespaceId}::integer, unnest(${subjects.map(stored)}::text[])`,
    ),
  );
}

/**
 * The same as a fragment of another statement. Rows are written in sorted order, so that two writers cannot deadlock.
 *
 * @param rows selects a namespace id and a subject
 */
export function incidentInsert(kind: RiskKind, rows: Statement): Statement {
  return sql`
    insert into baton.incident (kind, namespace_id, subject)
    select distinct ${kind}::text, namespace_id, subject
      from (${rows}) as noted(namespace_id, subject)
     order by namespace_id, subject
    on conflict (kind, namespace_id, subject) do update set at = excluded.at`;
}

/** The same for the tasks of lanes. */
export async function incidentNoteTasks(
  db: Db,
  kind: RiskKind,
  laneIds: readonly number[],
): Promise<void> {
  if (laneIds.length === 0) return;
  await db.query(
    incidentInsert(
      kind,
      sql`select namespace_id, task from baton.lane where id = any(${laneIds}::integer[])`,
    ),
  );
}

/** Ends the report of a risk that was resolved. */
export async function incidentClear(
  db: Db,
  { kind, namespaceId = 0, subjects }: Incident,
): Promise<void> {
  await db.query(sql`
    delete from baton.incident
     where kind = ${kind} and namespace_id = ${namespaceId} and subject = any(${subjects.map(stored)}::text[])`);
}

const isOpen = isUndismissed(sql`incident`, sql`incident.kind`, sql`incident.subject`);
/** The id of the job or run that an incident is about, or null. */
const subjectId = sql`case when kind in ('runs_failed', 'messages_unread', 'repair_warned', 'cancelled_in_doubt')
                         and subject ~ '^[0-9a-f-]{36}$' then subject::uuid end`;

/** Selects the `id`, `kind`, `namespace_id` and `at` of the jobs and runs that are in the list of risks through an incident. */
export const listedWork = sql`select ${subjectId} as id, kind, namespace_id, at from baton.incident where ${subjectId} is not null and ${isOpen}`;

/** Whether the list of risks has one of these subjects of a kept kind. */
export async function incidentIsListed(
  db: Db,
  { kind, namespaceId = 0, subjects }: Incident,
): Promise<boolean> {
  const rows = await db.query(sql`
    select from baton.incident
     where kind = ${kind} and namespace_id = ${namespaceId} and subject = any(${subjects.map(stored)}::text[]) and ${isOpen}
     limit 1`);
  return rows.length > 0;
}

/**
 * An incident of a kept kind stays for `daysKept`, and after that until it is dismissed or its job or run is gone.
 *
 * @param isLimited the user has set the retention, so such an incident ends with it
 */
export async function incidentPrune(db: Db, daysKept: number, isLimited: boolean): Promise<void> {
  await db.query(sql`
    delete from baton.incident
     where at < ${dayAgo} and ${isMismatched} is not true
       and case when not ${isKept} then true
                when at >= baton.clock() - ${daysKept}::integer * interval '1 day' then false
                when ${isLimited}::boolean or not ${isOpen} then true
                else ${subjectId} is not null
                     and not exists (select from baton.run where id = ${subjectId} offset 0)
                     and not exists (select from baton.run_finished where id = ${subjectId} offset 0)
                     and not exists (select from baton.job_finished where id = ${subjectId} offset 0) end`);
}

/** What the statements of sources select: these texts, {@link namespaceName}, and since when. */
export type RiskRow<Text extends string> = Readonly<Record<Text, string>> & {
  readonly namespace: string | null;
  readonly since: Date | null;
};

/** The column `namespace` of a row with a `namespace_id`. */
export const namespaceName = sql`(select name from baton.namespace where namespace.id = namespace_id) as namespace`;

/** Whether a query asks for a row with a `namespace_id`. */
export function isAsked({ namespaceId }: RiskQuery): Statement {
  return namespaceId === undefined ? sql`true` : sql`namespace_id = ${namespaceId}`;
}

export function isAskedTask({ tasks }: RiskQuery, task: Statement): Statement {
  return tasks === undefined ? sql`true` : sql`${task} = any(${tasks}::text[])`;
}

export function isAskedWork({ workId }: RiskQuery, id: Statement): Statement {
  return workId === undefined ? sql`true` : sql`${id} = ${workId}`;
}

/** Sets the time limits of statements and locks for the rest of a transaction. */
export async function riskTimeoutsSet(
  tx: Db,
  { statementMs, lockMs }: Readonly<Record<"statementMs" | "lockMs", number>>,
): Promise<void> {
  await tx.query(sql`
    select set_config('statement_timeout', ${String(statementMs)}, true), set_config('lock_timeout', ${String(lockMs)}, true)`);
}

const limitHas = (condition: Statement): Statement => sql`(
  select ${condition} from baton.job_limit where job_limit.namespace_id = incident.namespace_id and name = subject)`;

/** For the kinds whose cause can be seen to end: the condition that it lasts. An incident leaves the list as soon as that is false. */
const LASTS: Partial<Record<RiskKind, Statement>> = {
  template_mismatch: isMismatched,
  schedule_undeclared: sql`(
    select paused_at is null from baton.schedule where schedule.namespace_id = incident.namespace_id and name = subject)`,
  order_undeclared: limitHas(sql`definition->>'ordered' = 'true'`),
  order_split: limitHas(sql`definition->>'ordered' = 'true' and definition->>'sharedAs' is null`),
};

/**
 * The incidents of the last day whose causes last, those of kept kinds that were not dismissed, and the template mismatches of any age whose
 * jobs still wait. The latest of each kind first.
 *
 * Incidents of the installation (namespace 0) are returned for every namespace, or the list of one namespace would not show a lost server.
 * `maySee` hides them from restricted callers. Each kind has its own limit, so that a flood of one kind cannot push out the others.
 */
export function incidentList(
  db: Db,
  kinds: readonly RiskKind[],
  query: RiskQuery,
): Promise<readonly (RiskRow<"name"> & { readonly kind: RiskKind })[]> {
  const lasts = kinds.reduce(
    (others, kind) =>
      LASTS[kind] ? sql`${others} and (kind <> ${kind} or ${LASTS[kind]})` : others,
    sql`(at > ${dayAgo} or kind = 'template_mismatch' or ${isKept}) and ${isOpen}`,
  );
  return db.query(sql`
    select known.kind, ${namespaceName}, subject as name, at as since
      from unnest(${kinds}::text[]) as known(kind)
     cross join lateral (
             select namespace_id, subject, at from baton.incident
              where kind = known.kind and ${lasts} and (${isAsked(query)} or namespace_id = 0)
                and ${isAskedTask(query, sql`subject`)} and ${isAskedWork(query, sql`subject`)}
              order by at desc, subject
              limit ${FOUND_MAX}) as incident`);
}

/** Maps the id of each given job to the id of its run. Jobs that have finished or belong to no run are left out. */
export async function runsOfJobs(
  db: Db,
  jobIds: readonly string[],
): Promise<ReadonlyMap<string, string>> {
  if (jobIds.length === 0) return new Map();
  const rows = await db.query<{ readonly id: string; readonly run_id: string }>(sql`
    select id, run_id from baton.job where id = any(${jobIds}::text[]::uuid[]) and run_id is not null`);
  return new Map(rows.map(({ id, run_id }) => [id, run_id]));
}

function stored(subject: string): string {
  return storableText(cutText(subject, SUBJECT_CHARACTERS_MAX));
}
