/** Statements about work at risk. A risk is read from the tables that show it, or else recorded as an incident when it happens. */
import { cutText, storableText } from "../../base/cut-text.ts";
import type { Db } from "../../db/db.ts";
import { sql, type Statement } from "../../db/sql.ts";
import { RISKS, type Risk, type RiskKind } from "../domain/risks.ts";

const SUBJECT_CHARACTERS_MAX = 500;
/** Of each kind. */
const COUNTED_MAX = 1_000;
const EXAMPLES_MAX = 5;
/** Bounds of the search for deadlocks. */
const WAITS_READ_MAX = 100_000;
const CYCLE_RUNS_MAX = 10;

const dayAgo = sql`(select baton.clock() - interval '1 day')`;
/** Of an incident that lasts as long as its job waits. */
const isMismatched = sql`case when kind = 'template_mismatch' then (select strpos(error::text, kind) > 0 from baton.job where id = subject::uuid) end`;

export interface Incident {
  readonly kind: RiskKind;
  /** Absent: it belongs to no namespace. */
  readonly namespaceId?: number;
  /** Names or ids. No payloads. */
  readonly subjects: readonly string[];
}

/** Reports a risk for a day. */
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

/** The same as a part of a statement. @param rows selects a namespace id and a subject */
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

export async function incidentPrune(db: Db): Promise<void> {
  await db.query(
    sql`delete from baton.incident where at < ${dayAgo} and ${isMismatched} is not true`,
  );
}

/** Runs that reach themselves through asks and joins. The row of a cancelled step stays for a while, but its run no longer names it. */
const deadlockedRuns = sql`
  with recursive old as materialized (
    select id, run_id, target_id, namespace_id, created_at
      from baton.run_outgoing
     where target_id is not null and created_at < (select baton.clock() - interval '1 minute')
     limit ${WAITS_READ_MAX}
  ),
  wait as materialized (
    select run_id, target_id, namespace_id, created_at
      from (select id, run_id, target_id, namespace_id, created_at from old
             where (run_id in (select target_id from old) and target_id in (select run_id from old)) is true
             limit ${COUNTED_MAX}) as linked
     where (select strpos(run.state::text, linked.id::text) > 0 from baton.run where run.id = linked.run_id)
  ),
  reached as (
    select run_id, target_id, 1 as length from wait
     union
    select reached.run_id, wait.target_id, length + 1
      from reached
      join wait on wait.run_id = reached.target_id
     where length < ${CYCLE_RUNS_MAX}
  )
  select 'runs_deadlocked', namespace_id, run_id::text, max(created_at)
    from wait
   where run_id in (select run_id from reached where run_id = target_id)
   group by namespace_id, run_id`;

/** Whether a row of `run_rule` belongs to the latest version of its workflow. */
export const isLatestRule: Statement = sql`(
  select program_id from baton.workflow
   where workflow.namespace_id = run_rule.namespace_id and name = run_rule.workflow
   order by version desc limit 1) = any(program_ids)`;

const appEventRisks = sql`
  (select 'app_event_quarantined', namespace_id, name || ' ' || id, at from baton.app_event
    where number = any(array(select distinct event_number from baton.app_delivery where state = 'quarantined' limit ${COUNTED_MAX})))
   union all
  (select 'subscription_undeclared', namespace_id, coalesce(definition ->> 'task', definition ->> 'workflow') || ' on ' || event, null::timestamptz
     from baton.app_subscription where is_undeclared limit ${COUNTED_MAX})
   union all
  (select 'subscription_undeclared', namespace_id, workflow || ' on ' || event, null::timestamptz
     from baton.run_rule where is_undeclared and ${isLatestRule} limit ${COUNTED_MAX})
   union all
  (select distinct 'run_unsubscribed', namespace_id, run_id::text, null::timestamptz
     from baton.run_rule
    cross join lateral (select run_id from baton.run_subscription where rule_id = id and key is null and not is_ended limit ${COUNTED_MAX}) as keyless
    limit ${COUNTED_MAX})`;

/** The risks that last, and those of the last day. */
export function riskList(db: Db): Promise<readonly Risk[]> {
  return db.query(sql`
    with risk (kind, namespace_id, subject, at) as (
      select known.kind, namespace_id, subject, at
        from unnest(${Object.keys(RISKS)}::text[]) as known(kind)
       cross join lateral (
               select namespace_id, subject, at from baton.incident
                where kind = known.kind and (at > ${dayAgo} or kind = 'template_mismatch')
                  and (kind <> 'schedule_undeclared'
                       or (select paused_at is null from baton.schedule
                            where schedule.namespace_id = incident.namespace_id and name = subject))
                  and (kind <> 'order_undeclared'
                       or (select definition->>'ordered' = 'true' from baton.job_limit
                            where job_limit.namespace_id = incident.namespace_id and name = subject))
                  and (kind <> 'template_mismatch' or ${isMismatched})
                  and (kind <> 'order_split'
                       or (select definition->>'ordered' = 'true' and definition->>'sharedAs' is null from baton.job_limit
                            where job_limit.namespace_id = incident.namespace_id and name = subject))
                order by at desc
                limit ${COUNTED_MAX}) as incident
       union all
      (select 'undelivered', namespace_id, item, at from baton.undelivered
        where at > ${dayAgo} or resend_at is not null
        limit ${COUNTED_MAX})
       union all
      (select 'runs_paused', namespace_id, id::text, paused_at from baton.run
        where paused_at is not null and paused_by = 'baton'
        limit ${COUNTED_MAX})
       union all
      (select distinct 'key_blocked', namespace_id, job_id::text, baton.clock()
         from (select key, job_id from baton.job_turn where is_dead limit ${COUNTED_MAX}) as dead
         join baton.job_limit on job_limit.id = split_part(key, ':', 1)::integer)
       union all
      select risk, 0, subject, at from baton.outbox_risks(${COUNTED_MAX})
       union all
      (select note ->> 'risk', namespace_id, note ->> 'subject', null::timestamptz
         from baton.manifest_state cross join json_array_elements(notes) as note
        where note ->> 'risk' is not null
        limit ${COUNTED_MAX})
       union all
      (${appEventRisks})
       union all
      (${deadlockedRuns})
    )
    select kind, count(*) as count,
           (array_agg(subject || coalesce(' (namespace ' || namespace.name || ')', '') order by at desc, subject))
             [1:${EXAMPLES_MAX}] as examples
      from risk
      left join baton.namespace on namespace.id = namespace_id
     group by kind
     order by kind`);
}

function stored(subject: string): string {
  return storableText(cutText(subject, SUBJECT_CHARACTERS_MAX));
}
