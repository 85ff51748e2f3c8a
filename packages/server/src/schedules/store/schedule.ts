/**
 * Statements about schedules. A statement that changes a schedule, or decides about its ticks, first locks its row in
 * `baton.schedule_due`.
 */
import { BATCH_BYTES_MAX } from "../../base/limits.ts";
import { dueIn, isAmong, type Among, type DueItem } from "../../db/among.ts";
import { bigintArray, integerArray, textArray, uuidArray } from "../../db/array-parameter.ts";
import type { Db } from "../../db/db.ts";
import { isDue, isDueSoon } from "../../db/due-index.ts";
import { sql, type Statement } from "../../db/sql.ts";
import { isActiveSchedule } from "../../engine/pauses/store/pause.ts";
import type { ScheduleState } from "../domain/advance-schedule.ts";
import type { Inactivity } from "../domain/inactivity.ts";
import type { RuleChange } from "../domain/periods.ts";
import type { Calendar, SchedulePolicy, ScheduleRule } from "../domain/rule.ts";
import type { ScheduleSpec, ScheduleTarget } from "../domain/schedule-spec.ts";
import { instant, ms, ofSchedule } from "./columns.ts";

/** What a decision about the ticks of a schedule needs. Instants are milliseconds since 1970. */
export interface DueSchedule {
  readonly id: string;
  readonly namespace_id: number;
  readonly revision: number;
  /** Differs from `revision` if a change was committed between the reads of `schedule` and `schedule_due`. */
  readonly due_revision: number;
  /** As JSON text: most rules are compiled already. */
  readonly rule_text: string;
  readonly policy: SchedulePolicy;
  readonly target: ScheduleTarget;
  /** Of the input that a worker has declared. An operator may have replaced that since. */
  readonly declared: {
    readonly name: string;
    readonly hash: string;
    readonly boundVersion: number | null;
  } | null;
  readonly paused_ms: number | null;
  readonly paused_until_ms: number | null;
  readonly failure_count: number;
  readonly handled_ms: number;
  readonly due_ms: number | null;
  readonly fired_ms: number | null;
  readonly succeeded_ms: number | null;
  readonly activity: Activity | null;
  readonly rule_change: RuleChange | null;
  /** Whether redriven ticks wait. The ticker does not read it. */
  readonly has_redrives?: boolean;
  readonly now_ms: number;
}

/** A whole schedule. */
export interface ScheduleRow extends DueSchedule {
  readonly name: string;
  readonly rule: ScheduleRule;
  readonly description: string | null;
  readonly source: string | null;
  readonly source_version: string | null;
  readonly source_hash: string | null;
  readonly created_at: Date;
  readonly updated_at: Date;
  readonly paused_by: string | null;
  readonly pause_reason: string | null;
  /** Null if the schedule is active. */
  readonly inactivity: Inactivity | null;
}

const instants = (values: readonly (number | undefined)[]): Statement =>
  sql`unnest(${bigintArray(values)}::bigint[])`;
/** The clock has microseconds: what is due at a millisecond is not due before. */
const nowMs = sql`floor(date_part('epoch', baton.clock()) * 1000 + 0.0005)::bigint`;

const stateColumns = sql`due.schedule_id, due.revision as due_revision, due.failure_count, due.activity, due.rule_change,
           ${ms(sql`due.handled_at`)} as handled_ms, ${ms(sql`due.due_at`)} as due_ms,
           ${ms(sql`due.fired_at`)} as fired_ms, ${ms(sql`due.succeeded_at`)} as succeeded_ms`;
const dueColumns = sql`schedule.id, schedule.namespace_id, schedule.revision, schedule.rule::text as rule_text, schedule.policy, schedule.target,
         case when schedule.declared_template is not null
              then json_build_object('name', schedule.name, 'hash', schedule.declared_template, 'boundVersion', schedule.bound_version) end as declared,
         ${ms(sql`schedule.paused_at`)} as paused_ms, ${ms(sql`schedule.paused_until`)} as paused_until_ms,
         ${nowMs} as now_ms`;
const allColumns = sql`${dueColumns}, schedule.rule, schedule.name, schedule.description, schedule.source, schedule.source_version,
         schedule.source_hash, schedule.created_at, schedule.updated_at, schedule.paused_by, schedule.pause_reason,
         case when not ${isActiveSchedule} then schedule.inactivity end as inactivity,
         exists (select from baton.schedule_redrive as redrive where redrive.schedule_id = schedule.id) as has_redrives`;

/** Schedules whose rows in `schedule_due` are locked. The wide rows are looked up one by one, not by reading the table. */
const withLocked = (columns: Statement, locked: Statement): Statement => sql`
    with due as materialized (${locked})
    select due.*, ${columns}
      from due
      join baton.schedule on schedule.id = due.schedule_id
     where schedule.id = any(array(select schedule_id from due))`;

/**
 * Locks up to `limit` schedules that are due, the earliest first, and reads as many as fit into BATCH_BYTES_MAX. Passes over those
 * that another server decides about.
 */
export function scheduleLockDue(
  tx: Db,
  limit: number,
  among: Among,
): Promise<readonly DueSchedule[]> {
  return tx.query<DueSchedule>(
    sql`
    with due as materialized (
      select ${stateColumns}
        from baton.schedule_due as due
       where ${isDue(sql`due.due_at`, among)} and ${isAmong(sql`due.schedule_id`, among)}
       order by due.due_at
       limit ${limit}
         for no key update skip locked
    )
    select *
      from (select due.*, ${dueColumns},
                   sum(target_bytes) over (order by due_ms rows unbounded preceding) - target_bytes as bytes_before
              from due
              join baton.schedule on schedule.id = due.schedule_id
             where schedule.id = any(array(select schedule_id from due))) as locked
     where bytes_before < ${BATCH_BYTES_MAX}`,
    "schedule_lock_due",
  );
}

/** Locks schedules in the order of their ids, without reading them. */
export async function scheduleLock(tx: Db, ids: readonly string[]): Promise<void> {
  await tx.query(
    sql`
    select from baton.schedule_due as due
     where due.schedule_id = any(${uuidArray(ids)}::uuid[])
     order by due.schedule_id
       for no key update`,
    "schedule_lock",
  );
}

/** Schedules by id. Those that the transaction has locked are as they are now. */
export function scheduleRead(db: Db, ids: readonly string[]): Promise<readonly ScheduleRow[]> {
  return db.query<ScheduleRow>(
    withLocked(
      allColumns,
      sql`
      select ${stateColumns}
        from baton.schedule_due as due
       where due.schedule_id = any(${uuidArray(ids)}::uuid[])`,
    ),
    "schedule_read",
  );
}

/** The ids of these schedules. */
export function scheduleFind(
  db: Db,
  namespaceId: number,
  names: readonly string[],
  among: "active" | "all" = "active",
): Promise<readonly { readonly id: string; readonly name: string }[]> {
  return db.query(sql`
    select id, name
      from baton.schedule
     where namespace_id = ${namespaceId} and name = any(${names}::text[]) and (${among === "all"} or ${isActiveSchedule})`);
}

export interface ScheduleFilter {
  readonly namePrefix?: string | undefined;
  readonly source?: string | undefined;
  readonly isPaused?: boolean | undefined;
}

/** By name. */
export function scheduleList(
  db: Db,
  namespaceId: number,
  { namePrefix, source, isPaused }: ScheduleFilter,
  page: { readonly afterName: string; readonly limit: number },
): Promise<readonly { readonly id: string; readonly name: string }[]> {
  return db.query(sql`
    select id, name
      from baton.schedule
     where namespace_id = ${namespaceId}
       and name > ${page.afterName} and ${isActiveSchedule}
       ${namePrefix === undefined ? sql`` : sql`and starts_with(name, ${namePrefix})`}
       ${source === undefined ? sql`` : sql`and source = ${source}`}
       ${isPaused === undefined ? sql`` : sql`and (paused_at is not null) = ${isPaused}`}
     order by name
     limit ${page.limit}`);
}

/** The program that keeps a schedule. */
export interface ScheduleSource {
  readonly name: string;
  readonly version: string;
  /** Of what it sent for this schedule. */
  readonly hash: string;
}

export interface NewSchedule {
  readonly id: string;
  readonly namespaceId: number;
  readonly spec: ScheduleSpec;
  readonly spreadMs: number;
  readonly source: ScheduleSource | undefined;
}

/** Inserts a schedule that is due at once, so that its first tick is found. @returns false when its name is taken */
export async function scheduleInsert(tx: Db, schedule: NewSchedule): Promise<boolean> {
  const { id, namespaceId, spec, spreadMs, source } = schedule;
  const rows = await tx.query(sql`
    with made as (
      insert into baton.schedule
        (id, namespace_id, spread_ms, name, rule, policy, target, description, source, source_version, source_hash)
      values (${id}, ${namespaceId}, ${spreadMs}, ${spec.name}, ${JSON.stringify(spec.rule)},
              ${JSON.stringify(spec.policy)}, ${JSON.stringify(spec.target)}, ${spec.description ?? null},
              ${source?.name ?? null}, ${source?.version ?? null}, ${source?.hash ?? null})
      on conflict do nothing
      returning id
    )
    insert into baton.schedule_due (schedule_id, handled_at, due_at)
    select id, date_trunc('milliseconds', baton.clock()), baton.clock() from made
    returning schedule_id`);
  return rows.length > 0;
}

export interface ScheduleEdit {
  readonly id: string;
  readonly spec: ScheduleSpec;
  readonly spreadMs: number;
  /** Absent: it stays as it is. */
  readonly source: ScheduleSource | undefined;
}

/** Replaces what a locked schedule says, and keeps a rule that changes. Its row in `schedule_due` follows by {@link scheduleAdvance}. */
export async function scheduleReplace(tx: Db, edit: ScheduleEdit): Promise<void> {
  const { id, spec, spreadMs, source } = edit;
  const rule = JSON.stringify(spec.rule);
  await tx.query(sql`
    with past as (
      insert into baton.schedule_past_rule (schedule_id, until, rule)
      select id, baton.clock(), rule
        from baton.schedule
       where id = ${id} and rule::jsonb <> ${rule}::jsonb
      on conflict do nothing
    )
    update baton.schedule
       set revision = revision + 1, updated_at = baton.clock(),
           rule = ${rule}, policy = ${JSON.stringify(spec.policy)}, target = ${JSON.stringify(spec.target)},
           description = ${spec.description ?? null}, spread_ms = ${spreadMs},
           source = coalesce(${source?.name ?? null}, source),
           source_version = coalesce(${source?.version ?? null}, source_version),
           source_hash = coalesce(${source?.hash ?? null}, source_hash)
     where id = ${id}`);
}

export interface SchedulePause {
  readonly id: string;
  readonly by: string;
  readonly reason: string | undefined;
  readonly untilMs: number | undefined;
}

/** Notes on locked schedules that they are paused. One that is paused gets the new reason. */
export async function schedulePause(tx: Db, pauses: readonly SchedulePause[]): Promise<void> {
  await tx.query(sql`
    update baton.schedule
       set revision = revision + 1, paused_at = coalesce(paused_at, baton.clock()),
           paused_by = pause.by, pause_reason = pause.reason, paused_until = ${instant(sql`pause.until_ms`)}
      from unnest(
             ${uuidArray(pauses.map((pause) => pause.id))}::uuid[],
             ${textArray(pauses.map((pause) => pause.by))}::text[],
             ${textArray(pauses.map((pause) => pause.reason))}::text[],
             ${bigintArray(pauses.map((pause) => pause.untilMs))}::bigint[]
           ) as pause(id, by, reason, until_ms)
     where schedule.id = pause.id
       and schedule.id = any(${uuidArray(pauses.map((pause) => pause.id))}::uuid[])`);
}

/** Notes on locked schedules that they are not paused any more. */
export async function scheduleResume(tx: Db, ids: readonly string[]): Promise<void> {
  await tx.query(sql`
    update baton.schedule
       set revision = revision + 1, paused_at = null, paused_by = null, pause_reason = null, paused_until = null
     where id = any(${uuidArray(ids)}::uuid[])`);
}

export interface AdvancedSchedule {
  readonly id: string;
  /** The revision that its row in `baton.schedule` has after this transaction. */
  readonly revision: number;
  readonly state: ScheduleState;
  readonly dueMs: number | undefined;
}

/** Writes what was decided about locked schedules. */
export async function scheduleAdvance(
  tx: Db,
  schedules: readonly AdvancedSchedule[],
): Promise<void> {
  const states = schedules.map((schedule) => schedule.state);
  const ids = uuidArray(schedules.map((schedule) => schedule.id));
  await tx.query(
    sql`
    update baton.schedule_due as due
       set revision = new.revision, failure_count = new.failure_count, activity = new.activity::json,
           handled_at = ${instant(sql`new.handled_ms`)},
           -- A schedule that has missed ticks is due now, and not in the past, where the loop may not read. See db/due-index.ts.
           due_at = case when new.due_ms is not null then greatest(${instant(sql`new.due_ms`)}, least(due.due_at, baton.clock())) end,
           fired_at = ${instant(sql`new.fired_ms`)}, succeeded_at = ${instant(sql`new.succeeded_ms`)}
      from (select unnest(${ids}::uuid[]) as id,
                   unnest(${integerArray(schedules.map((schedule) => schedule.revision))}::integer[]) as revision,
                   unnest(${integerArray(states.map((state) => state.failureCount))}::integer[]) as failure_count,
                   unnest(${textArray(states.map(activityOf))}::text[]) as activity,
                   ${instants(states.map((state) => state.handledMs))} as handled_ms,
                   ${instants(schedules.map((schedule) => schedule.dueMs))} as due_ms,
                   ${instants(states.map((state) => state.firedMs))} as fired_ms,
                   ${instants(states.map((state) => state.succeededMs))} as succeeded_ms) as new
     where due.schedule_id = new.id
       and due.schedule_id = any(${ids}::uuid[])`,
    "schedule_advance",
  );
}

/** Records where the periods of a locked schedule stand at a change of its rule or calendar. */
export async function scheduleRuleChange(
  tx: Db,
  id: string,
  change: RuleChange | undefined,
): Promise<void> {
  await tx.query(sql`
    update baton.schedule_due set rule_change = ${change === undefined ? null : JSON.stringify(change)} where schedule_id = ${id}`);
}

/** Deletes a locked schedule. Jobs of its ticks go on, and its ledger stays for its time. */
export async function scheduleDelete(tx: Db, ids: readonly string[]): Promise<void> {
  await tx.query(sql`delete from baton.schedule where id = any(${uuidArray(ids)}::uuid[])`);
}

/** The schedules that are due soon, the earliest first. */
export function scheduleNextDue(db: Db, limit: number, among: Among): Promise<readonly DueItem[]> {
  return db.query(
    sql`
    select schedule_id as id, ${ofSchedule}, ${dueIn(sql`due_at`)}
      from baton.schedule_due
     where ${isDueSoon(sql`due_at`, among)} and ${isAmong(sql`schedule_id`, among)}
     order by due_at
     limit ${limit}`,
    "schedule_next_due",
  );
}

/** The state that a row holds. */
export function stateOf(row: DueSchedule): ScheduleState {
  const { running = [], buffered = [] } = row.activity ?? {};
  return {
    handledMs: row.handled_ms,
    firedMs: row.fired_ms ?? undefined,
    succeededMs: row.succeeded_ms ?? undefined,
    failureCount: row.failure_count,
    running,
    buffered,
  };
}

type Activity = Partial<Pick<ScheduleState, "running" | "buffered">>;

function activityOf({ running, buffered }: ScheduleState): string | undefined {
  if (running.length === 0 && buffered.length === 0) return undefined;
  const activity: Activity = {
    ...(running.length > 0 && { running }),
    ...(buffered.length > 0 && { buffered }),
  };
  return JSON.stringify(activity);
}

/** Rules that were in force before the present one, the oldest first. */
export function schedulePastRules(
  db: Db,
  id: string,
): Promise<
  readonly {
    readonly until_ms: number;
    readonly rule: ScheduleRule;
    readonly deleted_calendars: readonly Calendar[];
  }[]
> {
  return db.query(sql`
    select ${ms(sql`until`)} as until_ms, rule, to_json(deleted_calendars) as deleted_calendars
      from baton.schedule_past_rule
     where schedule_id = ${id}
     order by until`);
}

/**
 * Makes schedules that name a calendar due now, so that their next tick is found anew. They begin anew as well: a day that
 * the calendar no longer leaves out is no missed tick. Those that are due anyway are left to their tick.
 */
export async function scheduleRecheck(tx: Db, ids: readonly string[]): Promise<void> {
  await tx.query(sql`
    with locked as materialized (
      select due.schedule_id
        from baton.schedule_due as due
       where due.schedule_id = any(${uuidArray(ids)}::uuid[])
       order by due.schedule_id
         for no key update
    )
    update baton.schedule_due as due
       set due_at = baton.clock(),
           handled_at = greatest(due.handled_at,
                                date_trunc('milliseconds', baton.clock()) - schedule.spread_ms * interval '1 ms')
      from baton.schedule
     where due.schedule_id = any(array(select schedule_id from locked))
       and schedule.id = due.schedule_id
       and schedule.id = any(array(select schedule_id from locked))
       and schedule.paused_at is null
       and (due.due_at is null or due.due_at > baton.clock())`);
}

/** The schedules of a source that have none of these names. */
export function scheduleOthersOfSource(
  db: Db,
  namespaceId: number,
  source: string,
  names: readonly string[],
): Promise<readonly { readonly name: string; readonly version: string }[]> {
  return db.query(sql`
    select name, coalesce(source_version, '') as version
      from baton.schedule
     where namespace_id = ${namespaceId} and source = ${source} and name <> all(${names}::text[]) and ${isActiveSchedule}`);
}
