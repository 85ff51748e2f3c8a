/** Statements about groups: the events that rules have collected for their next messages. */
import { NOTIFICATION_JOBS_MAX } from "../../base/limits.ts";
import { uuidArray } from "../../db/array-parameter.ts";
import type { Db } from "../../db/db.ts";
import { isDue } from "../../db/due-index.ts";
import { readableJson, sql } from "../../db/sql.ts";
import {
  LATE_EVENTS,
  RISK_EVENT,
  type LateEvent,
  type NotificationEvent,
  type NotificationRule,
} from "../domain/notification-rule.ts";
import type { EndedItem } from "../domain/notification.ts";
import type { StoredChannel } from "../domain/sealed-channel.ts";

/** What identifies a group. */
export interface GroupKey {
  readonly namespaceId: number;
  readonly rule: string;
  readonly channel: string;
  readonly event: NotificationEvent;
  readonly subject: string;
}

/** What happened, to be added to a group. */
export interface GroupAddition extends GroupKey {
  readonly count: number;
  readonly firstAt: Date;
  readonly lastAt: Date;
  /** Of jobs or runs. */
  readonly ids: readonly string[];
  readonly groupMs: number;
  readonly repeatMs: number;
}

/**
 * Adds to groups; each is given once. A group that has told its last news waits until it may repeat. `job_ids` also holds the ids
 * of runs, and all of them for a rule that never waits to repeat: each run can then have a message of its own.
 */
export async function groupAdd(tx: Db, additions: readonly GroupAddition[]): Promise<void> {
  await tx.query(sql`
    insert into baton.notification_group as known
      (namespace_id, rule, channel, event, subject, count, total, first_at, last_at, job_ids, repeat_ms, due_at)
    select "namespaceId", rule, channel, event, subject, count, count, "firstAt", "lastAt",
           array(select value::uuid from json_array_elements_text(ids) as value), "repeatMs",
           baton.clock() + "groupMs" * interval '1 ms'
      from json_to_recordset(${JSON.stringify(additions)}::json) as addition(
             "namespaceId" integer, rule text, channel text, event text, subject text, count bigint,
             "firstAt" timestamptz, "lastAt" timestamptz, ids json, "repeatMs" bigint, "groupMs" bigint)
    on conflict (namespace_id, rule, channel, event, subject) do update
       set count = known.count + excluded.count,
           total = known.total + excluded.count,
           first_at = case when known.count = 0 then excluded.first_at else known.first_at end,
           last_at = excluded.last_at,
           job_ids = (case when known.count = 0 then excluded.job_ids else known.job_ids || excluded.job_ids end)
                     [1:case when excluded.repeat_ms = 0 and starts_with(excluded.event, 'run_')
                             then known.count + excluded.count else ${NOTIFICATION_JOBS_MAX}::integer end],
           repeat_ms = excluded.repeat_ms,
           recovered_at = null,
           due_at = case when known.count > 0 then known.due_at
                         else greatest(excluded.due_at, known.sent_at + excluded.repeat_ms * interval '1 ms') end`);
}

export interface GroupRow {
  readonly namespace_id: number;
  readonly namespace: string;
  readonly rule: string;
  readonly channel: string;
  readonly event: NotificationEvent;
  readonly subject: string;
  readonly count: number;
  readonly total: number;
  readonly first_at: Date;
  readonly last_at: Date;
  /** Of jobs or runs. */
  readonly ids: readonly string[];
  readonly repeat_ms: number;
  readonly recovered_at: Date | null;
  /** Null when the rule or the channel was deleted meanwhile. */
  readonly rule_definition: NotificationRule | null;
  readonly definition: StoredChannel | null;
  readonly now: Date;
}

/** Locks groups that are due, the earliest first. @param from no group is due before this time */
export function groupLockDue(tx: Db, limit: number, from?: Date): Promise<readonly GroupRow[]> {
  return tx.query<GroupRow>(
    sql`
    select found.namespace_id, namespace.name as namespace, found.rule, found.channel, found.event, found.subject,
           found.count, found.total, found.first_at, found.last_at, found.job_ids as ids, found.repeat_ms,
           found.recovered_at, rule.definition as rule_definition,
           channel.definition, baton.clock() as now
      from (select *
              from baton.notification_group
             where ${isDue(sql`due_at`, { from })}
             order by due_at
             limit ${limit}
               for no key update skip locked) as found
      join baton.namespace on namespace.id = found.namespace_id
      left join baton.notification_rule as rule
        on rule.namespace_id = found.namespace_id and rule.name = found.rule
      left join baton.channel
        on channel.namespace_id = found.namespace_id and channel.name = found.channel`,
    "group_lock_due",
  );
}

/** What a locked group does next. */
export type GroupChange = GroupKey &
  (
    | { readonly next: "delete" }
    /** Messages were written for the group's first items. It stays due for the others. */
    | { readonly next: "more"; readonly sentCount: number }
    /** The group is due again at `dueAt`. `sent` also empties it, and `wait` leaves its items. */
    | { readonly next: "sent" | "wait"; readonly dueAt: Date }
  );

/** Changes a locked group. */
export async function groupChange(tx: Db, change: GroupChange): Promise<void> {
  const key = sql`namespace_id = ${change.namespaceId} and rule = ${change.rule} and channel = ${change.channel}
       and event = ${change.event} and subject = ${change.subject}`;
  if (change.next === "delete") {
    await tx.query(sql`delete from baton.notification_group where ${key}`);
  } else if (change.next === "wait") {
    await tx.query(sql`update baton.notification_group set due_at = ${change.dueAt} where ${key}`);
  } else if (change.next === "more") {
    await tx.query(sql`
      update baton.notification_group
         set due_at = baton.clock(), count = count - ${change.sentCount}::integer,
             job_ids = job_ids[${change.sentCount}::integer + 1:]
       where ${key}`);
  } else {
    await tx.query(sql`
      update baton.notification_group
         set due_at = ${change.dueAt}, sent_at = baton.clock(), count = 0, job_ids = '{}'
       where ${key}`);
  }
}

/** A group about what is late. */
export interface LateGroup extends GroupKey {
  readonly event: LateEvent;
  readonly count: number;
}

/** Groups about what is late that have not ended. */
export function groupLate(tx: Db): Promise<readonly LateGroup[]> {
  return tx.query<LateGroup>(sql`
    select namespace_id as "namespaceId", rule, channel, event, subject, count
      from baton.notification_group
     where event = any(${LATE_EVENTS}::text[]) and recovered_at is null`);
}

export interface RiskGroup extends GroupKey {
  readonly total: number;
  readonly lastAt: Date;
}

/** Groups about risks that have not ended. */
export function groupOfRisks(db: Db, namespaceId: number): Promise<readonly RiskGroup[]> {
  return db.query(sql`
    select namespace_id as "namespaceId", rule, channel, event, subject, total, last_at as "lastAt"
      from baton.notification_group
     where namespace_id = ${namespaceId} and event = ${RISK_EVENT} and recovered_at is null`);
}

/** Notes that groups about what was late or at risk are over. Those without a sent message are dropped. */
export async function groupRecoverLate(tx: Db, groups: readonly GroupKey[]): Promise<void> {
  await tx.query(sql`
    with over as materialized (
      select * from json_to_recordset(${JSON.stringify(groups)}::json)
               as one("namespaceId" integer, rule text, channel text, event text, subject text)
    ),
    dropped as (
      delete from baton.notification_group as known using over
       where (known.namespace_id, known.rule, known.channel, known.event, known.subject)
             = (over."namespaceId", over.rule, over.channel, over.event, over.subject)
         and known.sent_at is null
    )
    update baton.notification_group as known
       set recovered_at = baton.clock(), due_at = baton.clock()
      from over
     where (known.namespace_id, known.rule, known.channel, known.event, known.subject)
           = (over."namespaceId", over.rule, over.channel, over.event, over.subject)
       and known.sent_at is not null`);
}

/** Notes that jobs of tasks succeed again, after all that groups have told of. */
export async function groupRecover(
  tx: Db,
  successes: readonly { readonly namespaceId: number; readonly task: string; readonly at: Date }[],
): Promise<void> {
  await tx.query(sql`
    update baton.notification_group as known
       set recovered_at = success.at
      from json_to_recordset(${JSON.stringify(successes)}::json)
             as success("namespaceId" integer, task text, at timestamptz)
     where known.namespace_id = success."namespaceId" and known.subject = success.task
       and known.event = 'job_dead' and known.last_at <= success.at and known.recovered_at is null`);
}

/** Lanes whose successes are news: their jobs died, or a rule expects them to run. */
export async function laneAwaited(
  db: Db,
  expected: readonly { readonly namespaceId: number; readonly pattern: string }[],
): Promise<readonly number[]> {
  const rows = await db.query<{ id: number }>(
    sql`
    select lane.id
      from (select namespace_id, subject as task from baton.notification_group
             where event = 'job_dead' and recovered_at is null
             union
            select task.namespace_id, task.name
              from json_to_recordset(${JSON.stringify(expected)}::json) as expected("namespaceId" integer, pattern text)
              join baton.task
                on task.namespace_id = expected."namespaceId"
               and (task.name = pattern or pattern like '%*' and starts_with(task.name, rtrim(pattern, '*')))) as awaited
      join baton.lane on lane.namespace_id = awaited.namespace_id and lane.task = awaited.task`,
    "lane_awaited",
  );
  return rows.map((row) => row.id);
}

/** The schedules by whose ticks finished jobs and runs were started. @returns pairs of such an id and a schedule's name */
export async function startingSchedules(
  db: Db,
  ids: readonly string[],
): Promise<readonly (readonly [string, string])[]> {
  const rows = await db.query<{ id: string; name: string }>(sql`
    select started.id, schedule.name
      from (select id, schedule_id from baton.job_finished where id = any(${uuidArray(ids)}::uuid[])
             union all
            select id, schedule_id from baton.run_finished where id = any(${uuidArray(ids)}::uuid[])) as started
      join baton.schedule on schedule.id = started.schedule_id`);
  return rows.map(({ id, name }) => [id, name]);
}

/** @returns pairs of a schedule's id and its name */
export async function scheduleNames(
  db: Db,
  ids: readonly string[],
): Promise<readonly (readonly [string, string])[]> {
  const rows = await db.query<{ id: string; name: string }>(sql`
    select id, name from baton.schedule where id = any(${uuidArray(ids)}::uuid[])`);
  return rows.map(({ id, name }) => [id, name]);
}

/** Jobs or runs in the order of `ids`, with what is still stored of how they ended. */
export async function endedItems(
  db: Db,
  ids: readonly string[],
  /** Of runs; a run that was repaired since has another one. `unresolved`: any. Absent: they are jobs. */
  outcome: string | undefined,
): Promise<readonly EndedItem[]> {
  const rows = await db.query<{
    id: string;
    correlation_id: string | null;
    error: { readonly code: string; readonly message: string } | null;
    failure?: { readonly step: string | null } | null;
  }>(
    outcome === undefined
      ? sql`select id, null as correlation_id, error from baton.job_finished where id = any(${uuidArray(ids)}::uuid[])`
      : sql`
    select id, correlation_id, case when ${outcome}::text in (outcome::text, 'unresolved') then error end as error,
           -- See RunState.failure.
           case when parsed -> 'failure' ->> 'executions' = parsed ->> 'executions' then parsed -> 'failure' end as failure
      from baton.run_finished
     cross join lateral (select ${readableJson(sql`state`)} as parsed offset 0) as stored
     where id = any(${uuidArray(ids)}::uuid[])
    union all
    select id, correlation_id, null, null from baton.run where id = any(${uuidArray(ids)}::uuid[])`,
  );
  const byId = new Map(rows.map((row) => [row.id, row]));
  return ids.map((id) => {
    const row = byId.get(id);
    const [correlationId, error] = [row?.correlation_id ?? undefined, row?.error ?? undefined];
    return { id, correlationId, error, failedStep: row?.failure?.step };
  });
}

/** Those ends of runs that repeat an earlier one, because the run was revived only to resolve a step. @returns their indexes */
export async function repeatedEnds(
  db: Db,
  ends: readonly { readonly id?: string | undefined; readonly at: Date }[],
): Promise<readonly number[]> {
  const rows = await db.query<{ readonly index: number }>(sql`
    select place::integer - 1 as index
      from unnest(${ends.map(({ id }) => id ?? null)}::uuid[], ${ends.map(({ at }) => at)}::timestamptz[])
             with ordinality as told(id, at, place)
     where (select ended_at is not null
              from baton.run_command as command
             where run_id = told.id and date_trunc('milliseconds', command.at) <= told.at
               and (ended_at < told.at or kind in ('retried', 'restarted', 'rerun', 'redriven', 'skipped'))
             order by number desc
             limit 1)`);
  return rows.map(({ index }) => index);
}
